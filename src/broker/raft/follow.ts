/**
 * The transitions of a follower: it learns of a leader, appends the leader's records, and truncates those that diverge.
 * An observer does the same, but never starts an election.
 */
import { assert } from "../../../base/assert.ts";
import type { Effect, RaftEvent, RaftState, Since, Step } from "./state.ts";
import { electionOf, enterEpoch } from "./vote.ts";
import { isVoter, latest, mayCampaign, votersOf } from "./voters.ts";

type EventOf<Type extends RaftEvent["type"]> = Extract<RaftEvent, { readonly type: Type }>;

const followerRole = { name: "follower", hasFetched: false, leaderIsGone: false } as const;

const unchanged = (state: RaftState): Step => ({ state, effects: [] });

/** Follows the leader of a higher epoch, or of the current one if it had none. A lower epoch is ignored. */
export function follow(state: RaftState, epoch: number, leaderId: number | null): Step {
  if (epoch < state.epoch) return unchanged(state);
  const isOther = leaderId !== null && leaderId !== state.self.id;
  // A replica that is named as the leader of an epoch that it does not know was reformatted, and is not that leader.
  if (!isOther) return epoch > state.epoch ? enterEpoch(state, epoch, null) : unchanged(state);
  const isNew = epoch > state.epoch;
  const { name } = state.role;
  if (!isNew && (name === "leader" || name === "resigned" || name === "follower")) return unchanged(state);
  // Another voter that still names this leader does not prove it alive, so the pre-vote continues.
  if (!isNew && name === "prospective" && state.leaderId === leaderId) return unchanged(state);
  const votedFor = isNew ? null : state.votedFor;
  const next: RaftState = { ...state, epoch, leaderId, votedFor, role: followerRole };
  const effects: Effect[] = [
    { do: "persistElection", election: electionOf(next) },
    { do: "leaderChanged", leaderId, epoch },
    { do: "armFetchTimer" },
  ];
  return { state: next, effects };
}

function isFollowerOf(state: RaftState, epoch: number): boolean {
  return state.role.name === "follower" && state.epoch === epoch;
}

export function onFetchResponse(state: RaftState, epoch: number): Step {
  if (!isFollowerOf(state, epoch)) return unchanged(state);
  return { state: { ...state, role: { ...followerRole, hasFetched: true } }, effects: [{ do: "armFetchTimer" }] };
}

/**
 * An observer's fetch timed out. It starts no election, but now grants pre-votes: it may have been added as a voter
 * without having read that record yet, and the others may need its vote.
 */
export function observerFetchTimeout(state: RaftState): Step {
  return unchanged(state.role.name === "follower" ? { ...state, role: followerRole } : state);
}

export function replicated(state: RaftState, event: EventOf<"replicated">): Step {
  const { epoch, endOffset, lastEpoch } = event;
  assert(isFollowerOf(state, epoch), "records are taken from the leader of the epoch");
  assert(endOffset > state.log.offset && lastEpoch >= state.log.epoch, "a log grows, and its epochs do");
  assert(lastEpoch <= epoch, "no record has an epoch above the current one");
  const voters = [...state.voters, ...event.voters];
  const kraftVersion = [...state.kraftVersion, ...event.kraftVersion];
  const log = { ...state.log, offset: endOffset, epoch: lastEpoch };
  return unchanged({ ...state, voters, kraftVersion, log });
}

/**
 * Committed records are never truncated, and no valid leader asks for that. If the log ends at 100, and the high
 * watermark is 90, `endOffset` is between 90 and 100.
 */
export function truncate(state: RaftState, endOffset: number, lastEpoch: number): Step {
  assert(state.role.name !== "leader", "a leader's log only grows");
  assert(endOffset >= (state.highWatermark ?? 0), "what is committed is not truncated");
  assert(endOffset <= state.log.offset, "a truncation shortens the log");
  const log = { offset: endOffset, epoch: lastEpoch, durableOffset: endOffset };
  const voters = before(state.voters, endOffset);
  const kraftVersion = before(state.kraftVersion, endOffset);
  return { state: { ...state, log, voters, kraftVersion }, effects: [{ do: "truncateLog", endOffset }] };
}

function before<Value>(history: readonly Since<Value>[], endOffset: number): readonly Since<Value>[] {
  const kept = history.filter(({ offset }) => offset < endOffset);
  assert(kept.length > 0, "the history keeps its entry from before the log");
  return kept;
}

/** Advances the high watermark to the smaller of the leader's and the local log end offset. */
export function leaderCommitted(before: RaftState, epoch: number, committed: number): Step {
  if (!isFollowerOf(before, epoch)) return unchanged(before);
  const state = { ...before, leaderHighWatermark: Math.max(committed, before.leaderHighWatermark ?? -1) };
  const offset = Math.min(committed, state.log.offset);
  const highWatermark = state.highWatermark ?? -1;
  // A snapshot may already have reached the leader's high watermark. Listeners must still learn that they are caught
  // up.
  const isNewlyCaughtUp = highWatermark >= committed && highWatermark > (before.leaderHighWatermark ?? -1);
  if (offset <= highWatermark && !isNewlyCaughtUp) return unchanged(state);
  return { state: { ...state, highWatermark: offset }, effects: [{ do: "highWatermark", offset }] };
}

/** A snapshot contains only committed records, so it sets the high watermark. */
export function snapshotLoaded(state: RaftState, { id, voters, kraftVersion }: EventOf<"snapshotLoaded">): Step {
  assert(state.role.name !== "leader", "a leader never loads a snapshot");
  assert(id.offset >= (state.highWatermark ?? 0), "a snapshot takes nothing back");
  assert(latest(voters).offset < id.offset && latest(kraftVersion).offset < id.offset, "voters are of the snapshot");
  const log = { offset: id.offset, epoch: id.epoch, durableOffset: id.offset };
  const next: RaftState = { ...state, log, voters, kraftVersion, highWatermark: id.offset };
  const effects: Effect[] = [
    { do: "startLogAt", offset: id.offset },
    { do: "highWatermark", offset: id.offset },
  ];
  return { state: next, effects };
}

/** Gives the other voters time to notice the leader's death. Until they do, they reject a pre-vote. */
const GONE_FIRST_MS = 20;
/** Staggers the remaining voters by the length of an election, to avoid split votes. */
const GONE_NEXT_MS = 80;

/**
 * The leader's process is dead, so this voter starts a pre-vote without waiting for the fetch timeout. This cannot
 * depose a live leader: the others grant a pre-vote only after they have seen the same, or their own fetch timed out.
 */
export function leaderGone(state: RaftState, epoch: number): Step {
  const { leaderId, role, self } = state;
  if (!isFollowerOf(state, epoch) || (role.name === "follower" && role.leaderIsGone)) return unchanged(state);
  const left = votersOf(state).filter(({ id }) => id !== leaderId);
  const rank = left.findIndex(({ id }) => id === self.id);
  if (rank < 0 || !isVoter(votersOf(state), self)) return unchanged(state);
  return {
    state: { ...state, role: { name: "follower", hasFetched: false, leaderIsGone: true } },
    effects: [{ do: "armElectionTimer", delayMs: GONE_FIRST_MS + rank * GONE_NEXT_MS }],
  };
}

/** The leader has resigned, so this voter starts an election after `delayMs` instead of the fetch timeout. */
export function epochEnded(state: RaftState, epoch: number, leaderId: number, delayMs: number): Step {
  if (!isFollowerOf(state, epoch) || state.leaderId !== leaderId) return unchanged(state);
  if (!mayCampaign(state)) return unchanged(state);
  return {
    state: { ...state, role: followerRole },
    effects: [{ do: "armElectionTimer", delayMs }],
  };
}
