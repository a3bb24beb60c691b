// A trace between two addresses, which need have no flow.

import { outputOf, useLoaded } from "../api";
import { go, here, type Query } from "../route";
import { Await, Card } from "../widgets";
import { Hops, LivePackets, type Step } from "./trace";

function Result({ from, to, protocol, port }: Record<"from" | "to" | "protocol" | "port", string>) {
  const isV6 = from.includes(":");
  const end = (address: string, its: string) =>
    protocol === "icmp" ? address : `${isV6 ? `[${address}]` : address}:${its}`;
  const name = protocol === "icmp" && isV6 ? "icmp6" : protocol;
  const packet = `${name} ${end(from, "1")} > ${end(to, port)}`;
  const foretold = useLoaded(packet, () =>
    outputOf<{ steps: Step[] }>({ command: "trace", options: { simulate: packet } }),
  );
  return (
    <div class="split even">
      <Card title="What the edges would do">
        <Await on={foretold}>{({ steps }) => <Hops steps={steps} />}</Await>
      </Card>
      <LivePackets key={packet} filter={`${name} ${from} <> ${end(to, port)}`} seconds={20} />
    </div>
  );
}

/** @param source the address that is offered as the first. */
export function Probe({ query, source = "" }: { query: Query; source?: string }) {
  const { from = source, to = "", protocol = "tcp", port = "443" } = query;
  const start = (event: Event) => {
    event.preventDefault();
    const given = [...new FormData(event.currentTarget as HTMLFormElement)];
    go(here(Object.fromEntries(given.map(([name, value]) => [name, `${value}`.trim()]))));
  };
  return (
    <>
      <Card title="Trace between two addresses">
        <form class="probe" key={from} onSubmit={start}>
          <input name="from" aria-label="From" placeholder="From" defaultValue={from} required />
          <input name="to" aria-label="To" placeholder="To" defaultValue={to} required />
          <select name="protocol" aria-label="Protocol">
            {["tcp", "udp", "icmp"].map((each) => (
              <option key={each} selected={each === protocol}>
                {each}
              </option>
            ))}
          </select>
          <input name="port" aria-label="Port" type="number" min={1} max={65535} defaultValue={port} required />
          <button type="submit" class="primary">
            Trace
          </button>
        </form>
      </Card>
      {from && to && <Result {...{ from, to, protocol, port }} />}
    </>
  );
}
