/** The `quorum-state` file: the election state as one line of JSON, in the format of Kafka's FileQuorumStateStore. */

import type { Disk } from "../../../../base/ports.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { readText, replaceFile } from "../../../../storage/files/checkpoint.ts";
import { CorruptFile } from "../../../../storage/segment/corrupt-file.ts";
import type { Election, ReplicaKey } from "../state.ts";

export const QUORUM_STATE_FILE = "quorum-state";

export class UnknownElectionFormat extends Error {}

/** `data_version` equals the kraft.version. Version 0 has no directory ids. Apache Kafka ignores our own fields. */
export function electionText(election: Election, kraftVersion: number, voters: number[]): string {
  const { epoch, leaderId, votedFor, startedEmpty: odradekStartedEmpty, formerEnd: odradekFormerEnd } = election;
  const leader = {
    leaderId: leaderId ?? -1,
    leaderEpoch: epoch,
    votedId: votedFor?.id ?? -1,
    odradekStartedEmpty,
    odradekFormerEnd,
  };
  if (kraftVersion === 0) {
    const currentVoters = voters.map((voterId) => ({ voterId }));
    return JSON.stringify({ clusterId: "", ...leader, appliedOffset: 0, currentVoters, data_version: 0 });
  }
  return JSON.stringify({ ...leader, votedDirectoryId: votedFor?.directoryId ?? ZERO_UUID, data_version: 1 });
}

export function parseElection(text: string, path: string): Election {
  const unreadable = (): Error =>
    new CorruptFile(`${path} cannot be parsed; it records this voter's vote and cannot be rebuilt safely.`);
  let fields: Record<string, unknown>;
  try {
    fields = JSON.parse(text.split("\n", 1)[0] ?? "") as Record<string, unknown>;
  } catch {
    throw unreadable();
  }
  const { leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: version } = fields ?? {};
  if (version === undefined) throw unreadable();
  if (version !== 0 && version !== 1)
    throw new UnknownElectionFormat(`${path} has data_version ${version}; only 0 and 1 are supported.`);
  if (typeof leaderId !== "number" || typeof leaderEpoch !== "number" || typeof votedId !== "number")
    throw unreadable();
  const directoryId = typeof votedDirectoryId === "string" ? votedDirectoryId : ZERO_UUID;
  const votedFor: ReplicaKey | null = votedId === -1 ? null : { id: votedId, directoryId };
  const formerEnd = fields.odradekFormerEnd as Election["formerEnd"] | null;
  if (formerEnd != null && !(Number.isInteger(formerEnd.offset) && Number.isInteger(formerEnd.epoch)))
    throw unreadable();
  const election = {
    epoch: leaderEpoch,
    leaderId: leaderId === -1 ? null : leaderId,
    votedFor,
    ...(formerEnd && { formerEnd }),
  };
  return fields.odradekStartedEmpty === true ? { ...election, startedEmpty: true } : election;
}

export function readElection(disk: Disk, path: string): Election | null {
  const text = readText(disk, path);
  return text === null ? null : parseElection(text, path);
}

/** Resolves when the file is fsynced. */
export function writeElection(disk: Disk, path: string, text: string): Promise<void> {
  return replaceFile(disk, path, text);
}
