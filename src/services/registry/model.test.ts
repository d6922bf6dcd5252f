/** The registry's model on its commands and state alone, which allows many seeds. tests/system/registry/ adds nodes. */
import { modelTest, type RunContext } from "../../../base/testing/model.ts";
import { errorCodes } from "./errors.ts";
import { highestIdsRecord, type StoredRecord } from "./records.ts";
import { start } from "./testing/commands.ts";
import { type RegistryUnderTest, registryModel } from "./testing/id-model.ts";

/** The cleaner keeps the last record of each key before `end`, and later removes the tombstones too. */
function compacted(log: readonly StoredRecord[], end: number, keepsTombstones: boolean): StoredRecord[] {
  const last = new Map(log.slice(0, end).map((record) => [JSON.stringify(record.key), record]));
  const isKept = (record: StoredRecord): boolean =>
    last.get(JSON.stringify(record.key)) === record && (keepsTombstones || record.value !== null);
  return log.filter((record, at) => at >= end || isKept(record));
}

async function inMemory({ dice }: RunContext): Promise<RegistryUnderTest> {
  let registry = start();
  const append = (record: StoredRecord): void => {
    registry.state.apply(record, 0);
    registry.log.push(record);
  };
  const load = (log: readonly StoredRecord[]): void => {
    registry = start();
    log.forEach(append);
  };
  return {
    async change(change) {
      const result = change.type === "register" ? registry.register(change.subject, change.body) : registry.run(change);
      // As the writer does.
      if (registry.state.needsHighestIds) append(highestIdsRecord(registry.state.highestIds));
      if (typeof result === "string") return { type: "rejected", code: errorCodes[result] };
      return { type: "done", id: result.id, version: result.version };
    },
    list: async () => [...registry.state.subjects.values()].flat(),
    compact: async () => load(compacted(registry.log, dice.between(0, registry.log.length), dice.chance(0.5))),
    killDuringNextChange: () => load(registry.log),
  };
}

modelTest("an id keeps its meaning, and no version is lost", registryModel({ length: 80, faultWeight: 6 }, inMemory), {
  seeds: 100,
  longSeeds: 5_000,
  mustReach: [
    "imported",
    "aliased",
    "setConfig rejected for a reference",
    ...["deleteSubject", "deleteVersion", "setMode"].flatMap((type) => [
      `${type} removed a version`,
      `${type} rejected for a reference`,
    ]),
  ],
});
