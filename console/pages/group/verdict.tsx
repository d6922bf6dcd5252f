/** Whether a group keeps up, in a word and in a sentence. */
import type { JSX } from "preact";
import type { Verdict } from "../../../src/services/http/admin-types.ts";
import type { Group } from "../../../src/services/http/api-types.ts";
import { compact, count, dateTime, plural, seconds, UNKNOWN } from "../../lib/format.ts";
import { topicUrl } from "../../lib/router.ts";
import { partitionName } from "../../ui/kafka.tsx";
import { Badge, Notice } from "../../ui/layout.tsx";

const KEEPING_UP_SECONDS = 20;

const tones = { "keeping-up": "good", "catching-up": "accent", "falling-behind": "warn", stalled: "bad" } as const;

export function VerdictBadge({ verdict: { state, lagPerSecond } }: { verdict: Verdict }): JSX.Element {
  if (state === "unknown") return <span class="muted">{UNKNOWN}</span>;
  const isFlat = state === "falling-behind" && !lagPerSecond;
  return <Badge tone={tones[state]}>{isFlat ? "not catching up" : state.replace("-", " ")}</Badge>;
}

export function VerdictNotice({ group }: { group: Group }): JSX.Element | null {
  const { state, lagPerSecond, caughtUpInSeconds } = group.verdict;
  const change = `${compact(Math.abs(lagPerSecond ?? 0))} records a second`;
  const beyond = group.offsets.find(({ offset, endOffset }) => endOffset !== null && (offset ?? 0) > endOffset);
  if (state === "unknown" && beyond !== undefined) {
    return (
      <Notice tone="warn" title={`Its offset in ${partitionName(beyond)} is beyond the end of the log.`}>
        A consumer starts there as its <code>auto.offset.reset</code> says. To choose the place, use Reset offsets.
      </Notice>
    );
  }
  switch (state) {
    case "keeping-up":
      return (
        <Notice tone={tones[state]} title="Keeping up.">
          {nearness(group)}
        </Notice>
      );
    case "catching-up":
      return (
        <Notice tone={tones[state]} title={`Catching up in ${roughly(caughtUpInSeconds ?? 0)}.`}>
          Its lag shrinks by {change}.
        </Notice>
      );
    case "falling-behind":
      return (
        <Notice tone={tones[state]} title={lagPerSecond ? "Falling behind." : "Not catching up."}>
          {lagPerSecond ? `Its lag grows by ${change}.` : "Its lag does not shrink."}
        </Notice>
      );
    case "stalled":
      return <Stall group={group} />;
    case "unknown":
      if (group.offsets.every(({ offset }) => offset === null)) return null;
      if (group.members.length === 0 && group.lag) {
        return (
          <Notice tone="neutral" title="No members.">
            Its lag is {plural(group.lag, "record")}.
          </Notice>
        );
      }
      return (
        <Notice tone="neutral" title="No verdict yet.">
          {group.lag === null
            ? "The end of a partition is not known."
            : "It needs two recent measurements of the same partitions, with a commit between them."}
        </Notice>
      );
  }
}

/** A verdict holds until the next commit, or for 90 seconds. */
function nearness({ lag, offsets }: Group): string {
  if (lag === 0 && offsets.some(({ offset }) => offset === null)) return "It has no lag where it has an offset.";
  if (lag === 0) return "It has no lag.";
  const isNear = offsets.every(
    ({ offset, lagSeconds }) => offset === null || (lagSeconds ?? Infinity) < KEEPING_UP_SECONDS,
  );
  if (isNear) return "It is within seconds of the newest records.";
  return "At an earlier measurement it was within seconds of the end.";
}

function roughly(total: number): string {
  if (total < 60) return "less than a minute";
  return total < 7_200 ? `about ${plural(Math.round(total / 60), "minute")}` : `about ${seconds(total)}`;
}

function Stall({ group: { id, type, verdict, offsets, members } }: { group: Group }): JSX.Element {
  const stall = verdict.stall!;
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
