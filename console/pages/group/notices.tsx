/** What a group's offsets show beyond their lag. Each notice states a fact, and none predicts. */
import type { JSX } from "preact";
import { countsDeletedRecords } from "../../../src/client/admin/lag-rules.ts";
import type { Stall } from "../../../src/services/http/admin-types.ts";
import type { Group } from "../../../src/services/http/api-types.ts";
import { count, dateTime, plural } from "../../lib/format.ts";
import { groupUrl, topicUrl } from "../../lib/router.ts";
import { partitionName } from "../../ui/kafka.tsx";
import { Badge, Notice } from "../../ui/layout.tsx";

export function GroupName({ id, stall }: { id: string; stall: Stall | null }): JSX.Element {
  return (
    <>
      <a href={groupUrl(id)}>{id || "(empty id)"}</a>
      {stall && " "}
      {stall && <Badge tone="bad">stalled</Badge>}
    </>
  );
}

export function OffsetNotices({ group }: { group: Group }): JSX.Element {
  const { offsets, stall } = group;
  const beyond = offsets.find(({ offset, endOffset }) => endOffset !== null && (offset ?? 0) > endOffset);
  const [before, ...moreBefore] = offsets.filter(countsDeletedRecords);
  const endless = offsets.find(({ endOffset }) => endOffset === null);
  const unstarted = offsets.filter(({ offset }) => offset === null).length;
  return (
    <>
      {stall && <StallNotice group={group} stall={stall} />}
      {beyond && (
        <Notice tone="warn" title={`Its offset in ${partitionName(beyond)} is beyond the end of the log.`}>
          To choose where it continues, use Reset offsets.
        </Notice>
      )}
      {before && (
        <Notice tone="warn" title={`Its offset in ${partitionName(before)} is before the start of the log.`}>
          The records before offset {count(before.startOffset)} are deleted.
          {moreBefore.length > 0 &&
            ` Its offset is also before the start in ${plural(moreBefore.length, "other partition")}.`}
        </Notice>
      )}
      {endless && (
        <Notice tone="neutral" title={`The end of ${partitionName(endless)} is not known.`}>
          The lag there is unknown.
        </Notice>
      )}
      {unstarted > 0 && (
        <Notice tone="neutral" title={`No offset in ${plural(unstarted, "partition")}.`}>
          The lag there is unknown, and is in no total.
        </Notice>
      )}
    </>
  );
}

function StallNotice({ group: { id, type, offsets, members }, stall }: { group: Group; stall: Stall }): JSX.Element {
  const name = partitionName(stall);
  const memberId = offsets.find((each) => partitionName(each) === name)?.memberId;
  const owner = members.find((each) => each.id === memberId);
  const { topic, partition, offset } = stall;
  // The list starts there too, for an offset that compaction or retention has removed.
  const record = topicUrl(topic, { partition, from: "offset", at: offset, record: `${partition}-${offset}` });
  if (type.toLowerCase() === "share") {
    return (
      <Notice tone="bad" title={`The job at offset ${count(offset)} of ${name} holds up this queue.`}>
        It keeps failing, or does not end
        {stall.count > 1 && `, and so does one in ${plural(stall.count - 1, "other partition")}`}. Fix the handler, or
        have it call <code>reject()</code>. To set such jobs aside, give the group a dead-letter queue. To drop them for
        good, set <code>share.delivery.count.limit</code> for the group {id} with <code>odradek configs</code>.{" "}
        <a href={record}>Show this record</a>
      </Notice>
    );
  }
  return (
    <Notice tone="bad" title={`Stalled at offset ${count(offset)} of ${name}.`}>
      It has committed no progress there since {dateTime(stall.sinceMs)}
      {stall.count > 1 && `, nor in ${plural(stall.count - 1, "other partition")}`}.{" "}
      {owner !== undefined && `The partition is assigned to ${owner.clientId} on ${owner.host}. `}
      {owner === undefined && (members.length === 0 ? "The group has no members. " : "No member is assigned to it. ")}
      <a href={record}>Show this record</a>
    </Notice>
  );
}
