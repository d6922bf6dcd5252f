/**
 * A model of fairness in a share group: each partition with a backlog progresses. Of the responses with records to the
 * members that read such a partition, fewer than there are partitions pass it over in a row.
 */
import { type Model, modelTest, stepsOf } from "../../../../base/testing/model.ts";
import { errorName } from "../../../../protocol/errors.ts";
import { shareAcknowledge } from "../79-share-acknowledge.ts";
import { type Ack, ack, Shares } from "../testing/shares.ts";

const ACCEPT = 1;
const BATCH_RECORDS = 5;

/** How a member acknowledges: with its next fetch, in a request of its own as `commitSync` does, or as it closes. */
type Habit = "withFetch" | "separately" | "closing";

interface Setup {
  readonly partitions: number;
  /** Each member reads the partitions from `from` on. */
  readonly members: readonly { readonly habit: Habit; readonly from: number; readonly limit: "records" | "bytes" }[];
}

type Step =
  { readonly kind: "poll"; readonly member: number } | { readonly kind: "append"; readonly partition: number };

const model: Model<Setup, Step> = {
  generate(dice) {
    const partitions = dice.between(2, 5);
    const members = Array.from({ length: dice.between(1, 3) }, () => ({
      habit: dice.pick<Habit>(["withFetch", "separately", "closing"]),
      from: dice.pick([0, 0, 1]),
      limit: dice.pick(["records", "bytes"] as const),
    }));
    const steps = stepsOf<Step>(dice, 60, [
      [2, () => ({ kind: "poll", member: dice.below(members.length) })],
      [1, () => ({ kind: "append", partition: dice.below(partitions) })],
    ]);
    return { setup: { partitions, members }, steps };
  },

  async run({ setup, steps }, { count }) {
    const shares = await Shares.open([], setup.partitions);
    const partitions = Array.from({ length: setup.partitions }, (_, index) => ({ index, backlog: 0, passedOver: 0 }));
    const sessions = setup.members.map(() => ({ epoch: 0, held: new Map<number, Ack[]>() }));
    // Loads the state of every partition, so that none is passed over because it is still loading.
    await shares.fetch("first", 0, { topics: shares.topicsOf(...partitions.keys()) });

    async function poll(member: number): Promise<void> {
      const { habit, from, limit } = setup.members[member]!;
      const session = sessions[member]!;
      const memberId = `member ${member}`;
      const assigned = partitions.slice(from);
      const acknowledgements = () => [...session.held].flatMap(([index, acks]) => shares.topics(acks, index));
      const topics = session.epoch === 0 ? shares.topicsOf(...assigned.map(({ index }) => index)) : acknowledgements();
      const limits = limit === "records" ? { maxRecords: BATCH_RECORDS } : { maxBytes: 1 };
      const response = await shares.fetch(memberId, session.epoch++, { topics, ...limits });
      if (response.errorCode !== 0) throw new Error(`A fetch failed: ${errorName(response.errorCode)}`);
      session.held.clear();
      for (const { partitionIndex, acquiredRecords } of response.responses.flatMap((topic) => topic.partitions)) {
        const acks = acquiredRecords.map(({ firstOffset, lastOffset }) => ack(firstOffset, lastOffset, ACCEPT));
        if (acks.length > 0) session.held.set(partitionIndex, acks);
      }
      for (const partition of assigned.filter(({ backlog }) => backlog > 0)) {
        const acks = session.held.get(partition.index) ?? [];
        for (const { firstOffset, lastOffset } of acks) partition.backlog -= lastOffset - firstOffset + 1;
        partition.passedOver = acks.length > 0 ? 0 : partition.passedOver + 1;
        if (partition.passedOver > 0) count("passed over");
        if (partition.passedOver >= setup.partitions) {
          throw new Error(`A partition starves: ${partition.index} was passed over ${partition.passedOver} times`);
        }
      }
      if (habit === "withFetch") return;
      const shareSessionEpoch = habit === "closing" ? -1 : session.epoch++;
      const request = { groupId: "g", memberId, shareSessionEpoch, isRenewAck: false, topics: acknowledgements() };
      await shares.plane.call(shareAcknowledge, request);
      session.held.clear();
      if (habit === "closing") session.epoch = 0;
    }

    for (const step of steps) {
      if (step.kind === "poll") await poll(step.member);
      else {
        for (let batch = 0; batch < 6; batch++) await shares.append(BATCH_RECORDS, 10, step.partition);
        partitions[step.partition]!.backlog += 6 * BATCH_RECORDS;
      }
    }
  },
};

modelTest("each partition with a backlog progresses", model, { seeds: 25, longSeeds: 500, mustReach: ["passed over"] });
