// A subscriber's last 48 hours as bars. Times are the cluster's, so they are taken from the answer as texts.

import { outputOf, useLoaded } from "../api";
import { grouped, sum, volume } from "../format";
import type { SubscriberHour, SubscriberHourList } from "../model";
import { Await, Card, Note } from "../widgets";

const dayAndMonth = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", timeZone: "UTC" });
const dateOf = (hour: SubscriberHour) => dayAndMonth.format(new Date(hour.period.slice(0, 10)));
const timeOf = (hour: SubscriberHour) => hour.period.slice(11, 16);

/** Each direction has its own scale, as a line sends far less than it gets. */
function Bars({ hours, way }: { hours: SubscriberHour[]; way: "down" | "up" }) {
  const bytesOf = (hour: SubscriberHour) => hour[`${way}_bytes`];
  const most = Math.max(...hours.map(bytesOf));
  return (
    <figure class={`hourly ${way}`}>
      <figcaption>
        <strong>{`${volume(sum(hours.map(bytesOf)))} ${way}`}</strong>
        <span>{`at most ${volume(most)} in an hour`}</span>
      </figcaption>
      <ol class="bars">
        {hours.map((hour) => (
          <li key={hour.since_ms} title={`${dateOf(hour)} ${timeOf(hour)}: ${volume(bytesOf(hour))} ${way}`}>
            {bytesOf(hour) > 0 && <span style={{ height: `${(100 * bytesOf(hour)) / most}%` }} />}
          </li>
        ))}
      </ol>
    </figure>
  );
}

function Times({ hours }: { hours: SubscriberHour[] }) {
  const mark = (hour: SubscriberHour, before: SubscriberHour | undefined) => {
    if (before && dateOf(before) !== dateOf(hour)) return <b>{dateOf(hour)}</b>;
    if (timeOf(hour) === "12:00") return <span>12:00</span>;
    return ["06:00", "18:00"].includes(timeOf(hour)) && <span class="minor">{timeOf(hour)}</span>;
  };
  return (
    <ol class="times">
      {hours.map((hour, at) => (
        <li key={hour.since_ms}>{mark(hour, hours[at - 1])}</li>
      ))}
    </ol>
  );
}

function Plots({ usage }: SubscriberHourList) {
  if (usage.length === 0) return <Note>No edge has counted a byte of it in that time.</Note>;
  const byTenant = [...grouped(usage, (hour) => hour.tenant)];
  return (
    <>
      {byTenant.map(([tenant, hours]) => (
        <div key={tenant}>
          {byTenant.length > 1 && <h3>{`Tenant ${tenant}`}</h3>}
          <Bars hours={hours} way="down" />
          <Bars hours={hours} way="up" />
          <Times hours={hours} />
        </div>
      ))}
    </>
  );
}

export function HourlyUsage({ name }: { name: string }) {
  const found = useLoaded(name, () =>
    outputOf<SubscriberHourList>({ command: "subscriber usage", target: name, options: { hours: true } }),
  );
  return (
    <Card title="Last 48 hours" aside={<span class="muted">{found.data?.time_zone}</span>}>
      <Await on={found}>{(answer) => <Plots {...answer} />}</Await>
    </Card>
  );
}
