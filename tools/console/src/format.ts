// Numbers as people read them. What is not known is a dash.

type Maybe = number | null | undefined;

const threeDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

function scaled(value: Maybe, units: string[], step = 1000): string {
  if (value === null || value === undefined) return "–";
  let unit = 0;
  while (value / step ** unit >= 999.5 && unit + 1 < units.length) unit++;
  return `${threeDigits.format(Math.round((10 * value) / step ** unit) / 10)} ${units[unit]}`.trim();
}

export const count = (value: Maybe) => scaled(value, ["", "k", "M", "G"]);
export const perSecond = (value: Maybe) => (value === null || value === undefined ? "–" : `${count(value)}/s`);
export const bitRate = (bytes: Maybe) => scaled(bytes && bytes * 8, ["bit/s", "kbit/s", "Mbit/s", "Gbit/s", "Tbit/s"]);
export const packetRate = (value: Maybe) => scaled(value, ["pps", "kpps", "Mpps"]);
export const size = (bytes: Maybe) => scaled(bytes, ["B", "KiB", "MiB", "GiB", "TiB"], 1024);
/** In powers of 1,000, as traffic is billed. */
export const volume = (bytes: Maybe) => scaled(bytes, ["B", "kB", "MB", "GB", "TB", "PB"]);
export const microseconds = (us: Maybe) => scaled(us, ["µs", "ms", "s"]);
export const percent = (share: number) => `${threeDigits.format(share * 100)} %`;
export const counted = (n: number, noun: string) => `${n} ${noun}${n === 1 ? "" : "s"}`;

export function duration(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} d`;
}

/** With the day, unless that is today. */
export function clockTime(ms: number): string {
  const time = new Date(ms);
  const day = time.toDateString() === new Date().toDateString() ? "" : `${time.toLocaleDateString()} `;
  return day + time.toLocaleTimeString("en-GB");
}

/** `a, b, c and 4 more` */
export function some(names: string[], most = 3): string {
  if (names.length <= most + 1) return names.join(", ");
  return `${names.slice(0, most).join(", ")} and ${names.length - most} more`;
}

export const sum = (values: number[]) => values.reduce((a, b) => a + b, 0);

/** pop-2 before pop-10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;

export function grouped<T, Key>(items: T[], keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group) group.push(item);
    else groups.set(keyOf(item), [item]);
  }
  return groups;
}

/** What a command has printed, without its progress. */
export function sentences(printed: string): string {
  return printed
    .split("\n")
    .map((line) => line.replace(/^glocal: /, "").trim())
    .filter((line) => line !== "" && line !== "done" && !/\([\d.]+ (ms|s|min)[^)]*\)$/.test(line))
    .map((line) => line.replace(/^[a-z]+(?=[ :])/, (word) => word.charAt(0).toUpperCase() + word.slice(1)))
    .map((line) => (/[.?!:]$/.test(line) ? line : `${line}.`))
    .join("\n");
}
