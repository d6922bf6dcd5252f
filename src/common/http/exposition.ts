/** Prometheus' text format, version 0.0.4. */

/** Its samples may be computed while they are written, in several turns of the event loop. */
export interface LazyFamily {
  readonly name: string;
  readonly type: "gauge" | "counter";
  readonly help: string;
  readonly samples: Iterable<Sample>;
}

export interface Family extends LazyFamily {
  readonly samples: readonly Sample[];
}

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

export type Labels = Readonly<Record<string, string>>;

export const sample = (value: number, labels: Labels): Sample => ({ labels, value });

/** A gauge with one sample and no labels. */
export function gaugeOf(name: string, help: string, value: number): Family {
  return { name, type: "gauge", help, samples: [sample(value, {})] };
}

/** A counter with one sample and no labels. */
export function counterOf(name: string, help: string, value: number): Family {
  return { name, type: "counter", help, samples: [sample(value, {})] };
}

export const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const SAMPLES_PER_CHUNK = 256;

export const textOf = (families: readonly LazyFamily[]): string => [...textChunks(families)].join("");

export function* textChunks(
  families: readonly LazyFamily[],
  isVisible: (sample: Sample) => boolean = () => true,
): Generator<string> {
  let text = "";
  let count = 0;
  for (const { name, type, help, samples } of families) {
    text += `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    for (const each of samples) {
      if (isVisible(each)) text += `${name}${labelText(each.labels)} ${each.value}\n`;
      if (++count % SAMPLES_PER_CHUNK !== 0) continue;
      yield text;
      text = "";
    }
  }
  yield text;
}

/** Samples that are computed each time they are read. */
export const lazily = (samples: () => Iterator<Sample>): Iterable<Sample> => ({ [Symbol.iterator]: samples });

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels);
  if (pairs.length === 0) return "";
  return `{${pairs.map(([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`).join(",")}}`;
}

const escaped = (text: string): string => text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
