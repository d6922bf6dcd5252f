/**
 * Runs one history of a Streams application. It ends with results that equal the oracle's. The application may stop on
 * the way only with a message that names a cause which the history has had, and the history then follows its remedy.
 */
import { randomUuid } from "../../../base/uuid.ts";
import { buildTopology, outputTopic } from "./build.ts";
import { InputWriter, type NewRecord } from "./inputs.ts";
import { expectedLines, isCompared, resultLine } from "./oracle.ts";
import { type Output, WINDOW_MS } from "./programs.ts";
import { SimInstance } from "./sim-instance.ts";
import { SimStoreFiles } from "./store-files.ts";
import { DAY_MS, type StreamsCluster } from "./streams-cluster.ts";

export interface Setup {
  readonly nodeCount: number;
  readonly partitionCount: number;
  /** The input is so old when it is written, as in a backfill. */
  readonly behindDays: number;
  readonly outputs: readonly Output[];
}

/** `place` is one of the machines that can run an instance. Each has its `state.dir`. */
export type Step =
  | { readonly kind: "produce" | "abort"; readonly records: readonly NewRecord[] }
  | { readonly kind: "ticks" | "nextWindow" | "settle" | "reset" }
  | { readonly kind: "wait"; readonly ms: number }
  | { readonly kind: "start" | "close"; readonly place: number }
  | { readonly kind: "kill"; readonly place: number; readonly losesFiles: boolean }
  | { readonly kind: "freeze"; readonly place: number; readonly ms: number }
  | { readonly kind: "failover"; readonly node: number; readonly ms: number }
  | { readonly kind: "addPartitions"; readonly rewritesLabels: boolean; readonly resets: boolean }
  | {
      readonly kind: "longStop";
      readonly days: number;
      readonly isKilled: boolean;
      readonly losesFiles: boolean;
      /** Written just after the stop, so into the windows that it has left open. */
      readonly meanwhile: readonly NewRecord[];
    };

export const PLACES = 3;
const PARTITIONS_MAX = 4;
const REMEDIES_MAX = 12;
const SESSION_TIMEOUT_MS = 45_000;

export class StreamsHistory {
  readonly #cluster: StreamsCluster;
  readonly #setup: Setup;
  readonly #count: (event: string) => void;
  readonly #input: InputWriter;
  readonly #files: SimStoreFiles[];
  readonly #instances = new Map<number, SimInstance>();
  #processCount = 0;
  #remedies = 0;
  /** By output: how many records of it are from before the last reset. */
  #outdated: number[] = [];
  /** The inputs whose offsets the application commits. */
  #sources: string[] = [];
  /** What the history has done, and may be the cause of a stop. */
  readonly #facts = {
    movedTasks: false,
    expiredChangelogs: false,
    addedPartitions: false,
    outlastsSession: false,
    hadOutage: false,
  };
  #isSlow = true;
  #addsPartitions = false;

  constructor(cluster: StreamsCluster, setup: Setup, count: (event: string) => void) {
    this.#cluster = cluster;
    this.#setup = setup;
    this.#count = count;
    this.#input = new InputWriter(cluster, setup.behindDays * DAY_MS);
    this.#files = Array.from({ length: PLACES }, () => this.#newFiles());
    this.#facts.expiredChangelogs = setup.behindDays > 0;
  }

  async run(steps: readonly Step[]): Promise<void> {
    const { outputs, partitionCount } = this.#setup;
    this.#addsPartitions = steps.some(({ kind }) => kind === "addPartitions");
    await this.#input.createTopics(partitionCount);
    for (const index of outputs.keys()) await this.#cluster.createTopic(outputTopic(index), 1);
    await this.#input.writeLabels();
    this.#start(0);
    for (const step of steps) {
      this.#cluster.world.note(`step ${JSON.stringify(step)}`);
      await this.#take(step);
      await this.#followRemedies();
    }
    // An operator forwards what an earlier one has held back only at the next record, and an outer join a window later.
    for (let round = 0; round < 4; round++) {
      await this.#settle();
      await this.#input.closeWindows();
    }
    await this.#settle();
    await this.#compare();
  }

  async #take(step: Step): Promise<void> {
    const { world, site } = this.#cluster;
    switch (step.kind) {
      case "produce":
      case "abort":
        this.#facts.outlastsSession ||= step.records.some((record) => (record[4] ?? 0) >= SESSION_TIMEOUT_MS);
        return this.#input.write(step.records, step.kind === "abort");
      case "ticks":
        return this.#input.writeTicks();
      case "nextWindow":
        this.#input.eventMs += 0.7 * WINDOW_MS;
        return;
      case "settle":
        return this.#settle();
      case "reset":
        return this.#reset();
      case "wait":
        return world.sleep(step.ms);
      case "start":
        return this.#start(step.place);
      case "close":
        return this.#close(step.place);
      case "kill":
        return this.#kill(step.place, step.losesFiles);
      case "freeze":
        this.#facts.movedTasks = true;
        return this.#instances.get(step.place)?.freeze(step.ms);
      case "failover":
        this.#facts.movedTasks = true;
        this.#facts.hadOutage = true;
        site.nodes[step.node % site.nodes.length]?.end("process");
        await world.sleep(step.ms);
        this.#count("a broker failed");
        return this.#cluster.restart();
      case "addPartitions":
        return this.#addPartitions(step.rewritesLabels, step.resets);
      default:
        return this.#stopFor(step);
    }
  }

  #newFiles(): SimStoreFiles {
    const { world } = this.#cluster;
    return new SimStoreFiles(world, randomUuid(world.dice(`files ${this.#processCount++}`)));
  }

  #start(place: number): void {
    if (this.#instances.has(place)) return;
    this.#facts.movedTasks ||= place > 0;
    const build = (instance: SimInstance) => {
      const topology = buildTopology(this.#setup.outputs, {
        storesTables: this.#addsPartitions,
        topicOf: (input) => this.#input.topicOf(input),
        block: (durationMs) => instance.block(this.#isSlow ? durationMs : 0),
        sleep: (durationMs) => instance.sleep(durationMs),
      });
      const sources = topology.plan().subtopologies.flatMap((each) => each.sources);
      this.#sources = sources.flatMap(({ isInternal, topics }) => (isInternal ? [] : topics));
      return topology;
    };
    const files = this.#files[place] as SimStoreFiles;
    const options = { site: this.#cluster.site, number: ++this.#processCount, files, build };
    this.#instances.set(place, new SimInstance(options));
  }

  async #close(place: number): Promise<void> {
    const instance = this.#instances.get(place);
    this.#instances.delete(place);
    if ((await instance?.close()) === false) this.#facts.movedTasks = true;
  }

  #kill(place: number, losesFiles: boolean): void {
    this.#facts.movedTasks = true;
    this.#instances.get(place)?.kill();
    this.#instances.delete(place);
    if (losesFiles) this.#files[place] = this.#newFiles();
  }

  /** Resolves with the places that had an instance, or with the first. */
  async #closeAll(): Promise<number[]> {
    const places = [...this.#instances.keys()];
    await Promise.all(places.map((place) => this.#close(place)));
    return places.length > 0 ? places : [0];
  }

  async #restartAll(): Promise<void> {
    for (const place of await this.#closeAll()) this.#start(place);
  }

  async #stopFor({ days, isKilled, losesFiles, meanwhile }: Step & { kind: "longStop" }): Promise<void> {
    const places = [...this.#instances.keys()];
    if (isKilled) for (const place of places) this.#kill(place, false);
    await this.#closeAll();
    if (losesFiles) for (const place of this.#files.keys()) this.#kill(place, true);
    await this.#input.write(meanwhile);
    await this.#cluster.passTime(days * DAY_MS);
    this.#facts.expiredChangelogs = true;
    this.#input.eventMs += days * DAY_MS;
    this.#count(`a stop of ${days} days`);
    for (const place of places) this.#start(place);
  }

  async #addPartitions(rewritesLabels: boolean, resets: boolean): Promise<void> {
    const count = this.#input.partitionCount + 1;
    if (count > PARTITIONS_MAX) return;
    this.#facts.addedPartitions = true;
    const places = resets ? await this.#closeAll() : [];
    await this.#cluster.addPartitions(this.#input.topics, count);
    if (rewritesLabels) await this.#input.writeLabels();
    if (resets) await this.#reset(places);
  }

  /** `before` runs while no instance does. */
  async #reset(places?: readonly number[], before?: () => Promise<void>): Promise<void> {
    const running = await this.#closeAll();
    const earlierTopics = this.#input.topics;
    await before?.();
    await this.#cluster.resetApplication([...earlierTopics, ...this.#input.topics]);
    this.#outdated = [];
    for (const index of this.#setup.outputs.keys())
      this.#outdated.push((await this.#cluster.read(outputTopic(index))).flat().length);
    for (const place of places ?? running) this.#start(place);
    this.#count("a reset");
  }

  /** Until the application has processed all input. */
  async #settle(): Promise<void> {
    const isDone = async (): Promise<boolean> => {
      await this.#followRemedies();
      if (this.#instances.size === 0) this.#start(0);
      const isRunning = [...this.#instances.values()].every(({ app }) => app.state === "RUNNING");
      return isRunning && (await this.#cluster.hasProcessed(this.#sources));
    };
    const states = (): string =>
      Array.from(this.#instances.values(), ({ app, warnings }) => `${app.state}: ${warnings.at(-1)}`).join("; ");
    await this.#cluster.until("the application processes all input", isDone, states);
  }

  async #followRemedies(): Promise<void> {
    const stopped = [...this.#instances.values()].find(({ failure }) => failure !== null);
    const message = stopped?.failure?.message;
    if (message === undefined) return;
    const { world } = this.#cluster;
    const facts = this.#facts;
    if (++this.#remedies > REMEDIES_MAX) world.fail("a remedy works", message);
    const says = (...patterns: RegExp[]): boolean => patterns.every((pattern) => pattern.test(message));
    if (says(/has lost windows/, /retention\.ms/, /streams-application-reset/)) {
      if (!facts.expiredChangelogs || !facts.movedTasks) world.fail("windows are lost only with their files", message);
      this.#count("a refusal for lost windows");
      // A supervisor starts the instances again before an operator comes.
      return this.#remedies % 2 === 1 ? this.#restartAll() : this.#reset();
    }
    if (facts.addedPartitions && says(/partitions were added/, /odradek replay .* --keep-timestamps/, /reset/)) {
      this.#count("a refusal for added partitions");
      facts.addedPartitions = false;
      return this.#reset(undefined, () => this.#input.copyTopics());
    }
    if (facts.addedPartitions && says(/partitions were added/, /reset/)) return this.#reset();
    if (facts.outlastsSession && this.#isSlow && says(/session timeout/, /mapValuesAsync/)) {
      this.#count("a refusal for a slow function");
      this.#isSlow = false;
      return this.#restartAll();
    }
    if (facts.hadOutage && stopped?.hasStarted === false && says(/check that the broker is running/)) {
      this.#count("a start during an outage");
      return this.#restartAll();
    }
    world.fail("a stop names its true cause", message);
  }

  async #compare(): Promise<void> {
    const { world } = this.#cluster;
    for (const [index, output] of this.#setup.outputs.entries()) {
      const entries = (await this.#cluster.read(outputTopic(index))).flat().slice(this.#outdated[index] ?? 0);
      const isLog = output.kind === "stream" || (output.kind === "windows" && output.of.isFinal);
      const results = isLog ? entries : [...new Map(entries.map((each) => [each.key, each])).values()];
      const actual = results
        .flatMap(({ key, value }) => (value === null ? [] : resultLine(key, JSON.parse(value))))
        .filter(isCompared)
        .sort();
      const expected = expectedLines(output, this.#input.inputs);
      world.note(`output ${index}: ${actual.join(", ")}`);
      if (actual.join() === expected.join()) continue;
      const detail = `output ${index} lacks [${without(expected, actual)}], and has [${without(actual, expected)}]`;
      world.fail(`the results of a ${output.kind} equal a recomputation`, detail);
    }
  }
}

function without(lines: readonly string[], others: readonly string[]): string {
  const left = [...others];
  return lines.filter((line) => !left.includes(line) || left.splice(left.indexOf(line), 1).length === 0).join(", ");
}
