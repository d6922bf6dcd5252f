/** The command line of `npm test`, `npm run test:all`, `npm run test:long` and `npm run coverage`. */
import { parseArgs } from "node:util";
import { parseShard, type Shard } from "./shards.ts";

export const USAGE = `Usage: npm test -- [--changed | --ci | --all] [--list] [--coverage] [--verbose]
         [--jobs N] [--record] [WORD | PATH]...
       npm test -- --record-from FILE
       npm run test:long -- [--shard I/N] [--status | --again] [--more-seeds FACTOR] [the same options]`;

const flag = { type: "boolean", default: false } as const;
const text = { type: "string" } as const;
const FLAGS = {
  all: flag,
  ci: flag,
  changed: flag,
  long: flag,
  list: flag,
  coverage: flag,
  verbose: flag,
  record: flag,
  help: flag,
};
const LONG_FLAGS = { status: flag, again: flag };

export interface Arguments extends Readonly<Record<keyof typeof FLAGS | keyof typeof LONG_FLAGS, boolean>> {
  readonly words: readonly string[];
  readonly jobs: number | undefined;
  readonly shard: Shard | undefined;
  readonly seedFactor: number;
  /** For CI, which runs `npm test` and then the rest: the file in which the first run leaves its results. */
  readonly save?: string;
  readonly after?: string;
  /** A file in which an earlier run has left its times. */
  readonly "record-from"?: string;
}

function positiveInteger(name: string, value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  if (!/^[1-9]\d{0,2}$/.test(value)) throw new Error(`--${name} takes a positive whole number, up to 999`);
  return Number(value);
}

export function parseArguments(args: string[]): Arguments {
  const { values, positionals } = parseArgs({
    args,
    options: {
      ...FLAGS,
      ...LONG_FLAGS,
      save: text,
      after: text,
      "record-from": text,
      jobs: text,
      shard: text,
      "more-seeds": text,
    },
    allowPositionals: true,
  });
  const choice = (["changed", "ci", "record-from"] as const).find((name) => values[name]);
  const rival = (["ci", "record-from", "all", "long"] as const).find((name) => values[name] && name !== choice);
  if (choice !== undefined && rival !== undefined) throw new Error(`--${choice} cannot be combined with --${rival}`);
  const ofLongTier = (["shard", "status", "again", "more-seeds"] as const).find((name) => values[name]);
  if (ofLongTier !== undefined && !values.long) throw new Error(`--${ofLongTier} is an option of npm run test:long`);
  if (values.record && values["more-seeds"]) throw new Error("--record needs the usual seeds: drop --more-seeds");
  const ofRun = (["again", "more-seeds"] as const).find((name) => values[name]);
  if (values.status && ofRun !== undefined) throw new Error(`--status runs no tests: drop --${ofRun}`);
  return {
    ...values,
    words: positionals,
    jobs: positiveInteger("jobs", values.jobs),
    shard: values.shard === undefined ? undefined : parseShard(values.shard),
    seedFactor: positiveInteger("more-seeds", values["more-seeds"]) ?? 1,
  };
}
