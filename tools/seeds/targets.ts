/** The simulators and the model tests, and how each runs a range of seeds. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findTestFiles } from "../test-runner/jobs.ts";
import { type Result, runCheck, runJob } from "../test-runner/run.ts";
import type { Batch } from "./batches.ts";

const SIMULATORS = [
  "sim",
  "sim --tiering",
  "sim --cluster",
  "sim --cluster --tiering",
  "sim --balancer",
  "sim --mirror",
  "sim --raft",
  "sim --zookeeper",
];

/** Their histories need other projects' servers, and take minutes. These files run whole. */
const SERVER_MODELS = [
  "tests/system/connect/histories/",
  "tests/system/shop/history.test.ts",
  "compat-tests/clients/iceberg-engines/histories.test.ts",
];

const TIMEOUT_MS = 25 * 60_000;

const needsServers = (file: string): boolean => SERVER_MODELS.some((path) => file.startsWith(path));

export function findTargets(root: string, withServers: boolean): string[] {
  const isModel = (file: string): boolean => /\b(modelTest|seedsOf)\(/.test(readFileSync(join(root, file), "utf8"));
  const files = findTestFiles(root).filter((file) => (needsServers(file) ? withServers : isModel(file)));
  return [...SIMULATORS, ...files.sort()];
}

const rangeOf = ({ first, count }: Batch): string => `${first}-${first + count - 1}`;

function simulatorArguments({ target, first, count }: Batch): string[] {
  return [...target.split(" ").slice(1), "--from", String(first), "--seeds", String(count)];
}

export function replayCommand(batch: Batch): string {
  if (SIMULATORS.includes(batch.target)) return `npm run sim -- ${simulatorArguments(batch).join(" ")}`;
  return `MODEL_SEEDS=${rangeOf(batch)} npm run test:long -- ${batch.target}`;
}

export function runBatch(root: string, batch: Batch): Promise<Result> {
  const { target } = batch;
  const seeds = { MODEL_SEEDS: rangeOf(batch), MODEL_SEED: "", MODEL_STEPS: "" };
  const options = { cwd: root, env: { ...process.env, ...seeds, ODRADEK_TEST_LONG: "true" }, timeoutMs: TIMEOUT_MS };
  if (SIMULATORS.includes(target)) {
    return runCheck(target, [process.execPath, "--no-orphans", "tools/sim.ts", ...simulatorArguments(batch)], options);
  }
  // New seeds have at least seven digits. The file's other tests would only repeat themselves.
  const filter = needsServers(target) ? {} : { namePattern: "seed \\d{7}" };
  return runJob({ name: target, lane: "seeds", files: [target] }, { ...options, ...filter });
}
