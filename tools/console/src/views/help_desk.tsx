// One subscriber, found by an address, a name, or a public address and port: what is wrong, and what it has, sends and loses.

import { useState } from "preact/hooks";
import { get, outputOf, useLoaded } from "../api";
import { bitRate, count, counted, duration, volume } from "../format";
import type {
  AddressHolder,
  FoundMember,
  ListedPath,
  MeteredSubscriber,
  RatePlan,
  ShownFlow,
  SubscriberVolume,
} from "../model";
import { Link, withQuery } from "../route";
import { Await, Card, Facts, Note, Problem, Search, Table, Toolbar, type ViewProps } from "../widgets";
import { FlowTable } from "./flows";
import { HourlyUsage } from "./hourly_usage";
import { Probe } from "./probe";

/** Of `glocal subscriber show`. */
interface Subscriber {
  name: string;
  problems: string[];
  record?: { plan?: RatePlan; sets: string[]; site: string; addresses: string[] };
  /** Who else may have the public port that was asked for. */
  other_candidates: string[];
  addresses: string[];
  holders: AddressHolder[];
  subscribers: MeteredSubscriber[];
  usage: SubscriberVolume[];
  port_blocks: { public_address: string; first_port: number; last_port: number; instance: string }[];
  forwards: { protocol: string; public: string; to: string; in_force: boolean }[];
  sets: FoundMember[];
  services: { name: string }[];
  flows: ShownFlow[];
  drops: { packet: string; node: string; reason: string; packets: number; age_s: number }[];
}

interface Answer {
  subscriber: Subscriber;
  paths: ListedPath[];
}

const distinct = (texts: (string | undefined)[]) => [...new Set(texts)].filter(Boolean).join(", ");

async function ask(target: string): Promise<Answer> {
  const subscriber = await outputOf<Subscriber>({ command: "subscriber show", target });
  const services = [...new Set(subscriber.flows.map((flow) => flow.service))];
  const paths = await Promise.all(services.map((service) => get<ListedPath[]>(withQuery("paths", { service }))));
  return { subscriber, paths: paths.flat() };
}

function planText(plan: RatePlan | null | undefined): string | undefined {
  const rate = (kbps: number) => (kbps > 0 ? bitRate(kbps * 125) : "unlimited");
  return plan ? `${rate(plan.down_kbps)} down, ${rate(plan.up_kbps)} up` : undefined;
}

/** What holds for it now. */
function Present({ its }: { its: Subscriber }) {
  const used = its.usage.map((each) => [
    `Used in ${each.period}`,
    `${volume(each.down_bytes)} down, ${volume(each.up_bytes)} up`,
  ]);
  const others = its.other_candidates.map((q) => <Link key={q} to={withQuery("/help", { q })}>{`${q} `}</Link>);
  return (
    <Card title="Subscriber">
      <Facts
        of={{
          Name: its.name,
          Addresses: distinct(its.addresses) || "none",
          "Plan in force": distinct(its.subscribers.map(({ plan }) => planText(plan))) || "none",
          ...Object.fromEntries(used),
          Sets: distinct(its.sets.map((each) => each.set)) || "none",
          Services: distinct(its.services.map((each) => each.name)) || "none",
          "Public ports": distinct(
            its.port_blocks.map(
              (each) => `${each.public_address}:${each.first_port}-${each.last_port} at ${each.instance}`,
            ),
          ),
          Forwards: distinct(
            its.forwards.map(
              (each) => `${each.protocol} ${each.public} to ${each.to}${each.in_force ? "" : " (not in force)"}`,
            ),
          ),
          "That port may also be of": others.length > 0 ? others : undefined,
        }}
      />
    </Card>
  );
}

function RecordCard({ plan, sets, site, addresses }: NonNullable<Subscriber["record"]>) {
  return (
    <Card title="Record">
      <Facts
        of={{
          Plan: planText(plan) ?? "none",
          Sets: distinct(sets) || "none",
          Site: site || "none",
          "Fixed addresses": distinct(addresses) || "none",
        }}
      />
    </Card>
  );
}

function Found({ subscriber: its, paths }: Answer) {
  // An address that has only a plan is counted under itself.
  const countedAs = its.name || its.subscribers[0]?.label;
  return (
    <>
      {its.problems.length > 0 && (
        <Card title="What is wrong">
          {its.problems.map((each) => (
            <Problem key={each}>{each}</Problem>
          ))}
        </Card>
      )}
      <div class="split even">
        <Present its={its} />
        <div class="stack">
          {its.record && <RecordCard {...its.record} />}
          <Card title="Dropped lately">
            <Table
              rows={its.drops}
              keyOf={(row) => `${row.node} ${row.reason} ${row.packet}`}
              empty="No edge has dropped a packet of it."
              columns={[
                { title: "Packet", cell: (row) => <span class="mono">{row.packet}</span> },
                { title: "At", cell: (row) => row.node },
                { title: "Reason", cell: (row) => row.reason },
                { title: "Packets", isNumber: true, cell: (row) => count(row.packets) },
                { title: "Last", isNumber: true, cell: (row) => `${duration(row.age_s)} ago` },
              ]}
            />
            <Note>What a function drops is a flow without replies. Trace it to see which one.</Note>
          </Card>
        </div>
      </div>
      {countedAs && <HourlyUsage name={countedAs} />}
      <Card title={counted(its.flows.length, "flow")}>
        <FlowTable found={{ flows: its.flows, paths, whole: true }} />
      </Card>
    </>
  );
}

export function HelpDesk({ query }: ViewProps) {
  const wanted = (query.q ?? "").trim();
  const [round, setRound] = useState(0);
  const found = useLoaded(wanted ? `${round} ${wanted}` : null, () => ask(wanted));
  const hint = "Address, subscriber's name, or public address:port";
  return (
    <>
      <Toolbar title="Help desk">
        <Search key={wanted} wanted={wanted} hint={hint} again={() => setRound(round + 1)} />
      </Toolbar>
      {wanted && <Await on={found}>{(answer) => <Found {...answer} />}</Await>}
      <Probe query={query} source={found.data?.subscriber.addresses[0]?.split("/")[0]} />
    </>
  );
}
