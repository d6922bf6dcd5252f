/**
 * Blocks voter changes and faults that no quorum could survive. Every voter set that may take effect must keep a
 * reachable majority, whichever of the pending changes succeed.
 */
import { ZERO_UUID } from "../../../base/uuid.ts";
import type { Voter, VoterSet } from "../../broker/raft/state.ts";
import type { Life } from "../world.ts";
import { votersInLog } from "./log-files.ts";
import type { Replica } from "./replica.ts";
import { isSame, majorityOf, type VoterChecks } from "./voter-checks.ts";

export interface MembershipChange {
  readonly kind: "add" | "remove";
  readonly voter: Voter;
}

interface PendingRequest {
  readonly life: Life;
  readonly change: MembershipChange | null;
}

export class VoterGuard {
  private readonly replicas: readonly Replica[];
  private readonly checks: VoterChecks;
  private inFlight: PendingRequest[] = [];

  constructor(replicas: readonly Replica[], checks: VoterChecks) {
    this.replicas = replicas;
    this.checks = checks;
  }

  /** Registers a request in flight; `change` is null if it affects no majority. Call the result on its response. */
  begin(life: Life, change: MembershipChange | null): () => void {
    const entry = { life, change };
    this.inFlight.push(entry);
    return () => {
      this.inFlight = this.inFlight.filter((each) => each !== entry);
    };
  }

  private get pending(): readonly PendingRequest[] {
    this.inFlight = this.inFlight.filter(({ life }) => life.isActive);
    return this.inFlight;
  }

  /** Whether the request may be delivered. */
  permits(change: MembershipChange): boolean {
    const changes = [...this.pending.flatMap((each) => each.change ?? []), change];
    return changes.length <= 3 && this.survives(changes, null);
  }

  /** Whether the replica may lose its disk or (`isMove`) change its address, which makes it unreachable for a while. */
  canLose(replica: Replica, isMove = false): boolean {
    // Requests pending on this replica die with it, unless their records are already in a log.
    const isQuiet = this.pending.every(({ life }) => life === replica.current?.life);
    return isQuiet && this.survives([], replica, isMove);
  }

  private survives(changes: readonly MembershipChange[], lost: Replica | null, isMove = false): boolean {
    return this.possibleVoterSets().every((voters) =>
      outcomes(voters, changes).every((each) => {
        const reached = each.filter((voter) => this.isReachable(voter, each.length === 1, isMove, lost));
        return each.length === 0 || reached.length >= majorityOf(each);
      }),
    );
  }

  private isReachable(voter: Voter, isOnly: boolean, isMove: boolean, lost: Replica | null): boolean {
    const replica = this.replicas[voter.id - 1] as Replica;
    if (!isSame(voter, replica) || (voter.directoryId === ZERO_UUID && replica.isWiped)) return false;
    // A sole voter need not be reachable.
    if (isOnly) return isMove || replica !== lost;
    const isMoved = voter.directoryId !== ZERO_UUID && voter.endpoints[0]?.port !== replica.port;
    return replica !== lost && !isMoved;
  }

  /** The committed voter set, and later ones in any log. A replica with an older set cannot win an election. */
  private possibleVoterSets(): VoterSet[] {
    const { offset, voters } = this.checks.latest;
    const later = this.replicas.flatMap((replica) => votersInLog(replica).records);
    return [voters, ...later.filter((record) => record.offset > offset).map((record) => record.voters)];
  }
}

/** The voter sets that result from every subset of the changes. */
function outcomes(voters: VoterSet, changes: readonly MembershipChange[]): VoterSet[] {
  const [first, ...others] = changes;
  if (first === undefined) return [voters];
  const { kind, voter } = first;
  const without = voters.filter((each) => !isSame(each, voter));
  const changed = kind === "remove" ? without : voters.some(({ id }) => id === voter.id) ? voters : [...without, voter];
  return [...outcomes(voters, others), ...outcomes(changed, others)];
}
