import { expect, test } from "bun:test";
import type { FetchRequest } from "../../../protocol/generated/fetch.ts";
import type { RequestContext } from "../../broker/apis/handler/api.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import { SessionPartitions } from "./session-partitions.ts";

test("a fetch in a session also fetches the partitions that it does not name", () => {
  const sessions = new SessionPartitions();
  const onClose: (() => void)[] = [];
  const context = { connectionId: "c", onClose: (run: () => void) => onClose.push(run) } as unknown as RequestContext;
  const listOf = (partitions: number[]) => (partitions.length === 0 ? [] : [{ topic: "t", partitions }]);
  const fetch = (sessionEpoch: number, named: number[], forgotten: number[] = []) => {
    const request = { sessionEpoch, topics: listOf(named), forgottenTopicsData: listOf(forgotten) };
    const all = sessions.update(request as unknown as FetchRequest, context, {} as MetadataImage);
    return all.map(({ partition }) => partition);
  };
  expect(fetch(0, [0, 1])).toEqual([0, 1]);
  expect(fetch(1, [])).toEqual([0, 1]);
  expect(fetch(2, [2], [0])).toEqual([1, 2]);
  expect(fetch(-1, [3])).toEqual([3]);
  expect(onClose).toHaveLength(1);
  onClose[0]?.();
  expect(fetch(1, [])).toEqual([]);
});
