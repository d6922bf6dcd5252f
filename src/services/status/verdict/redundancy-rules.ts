/**
 * The weaknesses that remain when every node is up and in sync: too few replicas or voters, a minimum ISR without a
 * spare replica, and replicas that share a machine or a rack.
 */

import type { Steps } from "../../../../base/slices.ts";
import { counted, listed } from "../../../../base/text.ts";
import type { Loss } from "../../../../protocol/own/messages/verdict.ts";
import { byMachine } from "../../../common/config/machines.ts";
import { targetOf } from "../../balancer/cluster/access.ts";
import { majorityOf } from "../../balancer/cluster/quorum.ts";
import { obstaclesAfterLoss } from "./client-rules.ts";
import { holdsState, include, lostWith, type PartitionSet, stoppedWith } from "./dependents.ts";
import type { StatusFacts, TopicFacts } from "./facts.ts";
import { breaksCluster, type Finding, severityOf } from "./finding.ts";
import { FINDINGS, type FindingCode } from "./finding-table.ts";
import { costsNothing, racksOf } from "./losses.ts";
import { nodesIn } from "./node-states.ts";
import { commandLine, nodesText, sortedIds } from "./wording.ts";

/** With more topics, one command for all of them replaces the list. */
const TOPICS_IN_COMMAND = 10;
const ADD_NODES = "Add nodes until three machines have one: see docs/nodes.md.";

type Weakness = "one-replica" | "no-spare-replica" | "min-isr-too-high" | "machine-placement" | "rack-placement";

interface Exposed {
  readonly partitions: PartitionSet;
  /** The nodes whose loss would hit these partitions. */
  readonly nodes: Set<number>;
}

/** The machines that have a broker. */
const machineCount = (facts: StatusFacts): number =>
  byMachine(facts.nodes).filter((nodes) => nodes.some(({ isBroker }) => isBroker)).length;

export function* redundancyRules(facts: StatusFacts): Steps<Finding[]> {
  // A single machine has one copy of everything by design, which the summary says.
  if (machineCount(facts) < 2) return [];
  const racks = racksOf(facts).filter(({ nodes }) => nodes.length > 1);
  const machines = byMachine(facts.nodes).flatMap((nodes) => (nodes.length > 1 ? [nodes.map(({ id }) => id)] : []));
  const found = new Map<Weakness, Exposed>();
  for (const topic of facts.topics) {
    for (const [index, partition] of topic.partitions) {
      const expose = (weakness: Weakness, ids: readonly number[]): void => {
        const exposed = found.getOrInsertComputed(weakness, () => ({ partitions: new Map(), nodes: new Set() }));
        include(exposed.partitions, topic, index);
        for (const id of ids) exposed.nodes.add(id);
      };
      const replicas = targetOf(partition);
      if (replicas.length === 1) expose("one-replica", replicas);
      else if (replicas.length <= topic.minIsr) {
        expose(replicas.length === 2 ? "no-spare-replica" : "min-isr-too-high", replicas);
      } else {
        const isNeeded = (nodes: readonly number[]): boolean =>
          replicas.filter((id) => !nodes.includes(id)).length < topic.minIsr;
        for (const nodes of machines) if (isNeeded(nodes)) expose("machine-placement", nodes.slice(0, 1));
        for (const { nodes } of racks) if (isNeeded(nodes)) expose("rack-placement", nodes);
      }
      yield;
    }
  }
  const findings = Array.from(found, ([code, exposed]) => risk(code, explain(facts, code, exposed)));
  return [...findings, ...quorumRisks(facts), ...defaultRisks(facts), ...overriddenMinInsync(facts)];
}

/**
 * The other rules judge a partition by the replicas that it will have. A throttled reassignment can take hours to
 * create them, so a loss that no fault and no lasting weakness explains is a risk of its own.
 */
export function temporaryRisks(facts: StatusFacts, findings: readonly Finding[], losses: readonly Loss[]): Finding[] {
  const isExplained = findings.some(
    (each) => breaksCluster({ ...each, severity: severityOf(each) }) || FINDINGS[each.code].explainsLoss,
  );
  const costly = losses.filter((loss) => loss.rack === null && !costsNothing(loss));
  if (machineCount(facts) < 2 || isExplained || costly.length === 0) return [];
  const nodes = costly.flatMap((loss) => loss.nodes);
  const cost = costly.some(({ loses }) => loses.length > 0) ? "lose data" : "stop writes";
  const message = `Losing node ${listed(nodes, "or")} would ${cost}, because other replicas are not complete yet.`;
  return [risk("copies-unfinished", { nodes, message, fix: "Wait until the reassignment or the repair has ended." })];
}

type Advice = Pick<Finding, "fix" | "commands">;
type RiskTexts = Advice & Pick<Finding, "message" | "nodes">;

const risk = (code: FindingCode, texts: RiskTexts): Finding => ({ code, ...texts });

function explain(facts: StatusFacts, weakness: Weakness, exposed: Exposed): RiskTexts {
  const nodes = sortedIds(exposed.nodes);
  const topics = [...exposed.partitions.keys()];
  const losing = `Losing node ${listed(nodes, "or")}`;
  if (weakness === "one-replica") {
    const message = `${losing} would lose ${listed(lostWith(facts, exposed.partitions))}, which have one replica.`;
    return { nodes, message, ...growth(facts, topics) };
  }
  const stop = `would stop ${listed(stoppedWith(facts, exposed.partitions))}`;
  if (weakness === "no-spare-replica") {
    const message = `${losing} ${stop}: there are two replicas, and min.insync.replicas needs both.`;
    return { nodes, message, ...growth(facts, topics) };
  }
  if (weakness === "min-isr-too-high") {
    const commands = topics.map(({ name }) =>
      commandLine(facts, `configs --alter --topic ${name} --add-config min.insync.replicas=2`),
    );
    return { nodes, message: `${losing} ${stop}: min.insync.replicas needs every replica.`, commands };
  }
  if (weakness === "machine-placement") {
    const lost = lostWith(facts, onOneMachine(facts, exposed.partitions));
    const cost = lost.length > 0 ? `would lose ${listed(lost)}` : stop;
    const message = `Losing the machine of node ${listed(nodes, "or")} ${cost}: too many replicas of a partition are there.`;
    const advice =
      machineCount(facts) < 3 ? { fix: ADD_NODES } : moves(facts, [undrain(facts) ?? "balance --execute --wait"]);
    return { nodes, message, ...advice };
  }
  const racks = racksOf(facts);
  const names = racks.filter((each) => each.nodes.some((id) => nodes.includes(id))).map(({ rack }) => `${rack}`);
  const message = `Losing rack ${listed(names, "or")} ${stop}: too many replicas of a partition are in that rack.`;
  const withBrokers = racks.filter(({ rack }) => facts.nodes.some((node) => node.isBroker && node.rack === rack));
  const hasEnoughRacks = topics.every(({ partitions, minIsr }) => {
    const [first] = partitions.values();
    const factor = first === undefined ? 0 : targetOf(first).length;
    return factor - Math.ceil(factor / withBrokers.length) >= minIsr;
  });
  return hasEnoughRacks
    ? { nodes, message, ...moves(facts, ["balance --execute --wait"]) }
    : { nodes, message, fix: "Add a broker in a further rack (broker.rack), and then balance the cluster." };
}

/** Those of the partitions that have all their replicas on one machine. */
function onOneMachine(facts: StatusFacts, partitions: PartitionSet): PartitionSet {
  const machineOf = new Map(byMachine(facts.nodes).flatMap((nodes) => nodes.map(({ id }) => [id, nodes] as const)));
  const found: PartitionSet = new Map();
  for (const [topic, indexes] of partitions) {
    for (const index of new Set(indexes)) {
      const partition = topic.partitions.get(index);
      if (partition && new Set(targetOf(partition).map((id) => machineOf.get(id))).size === 1)
        include(found, topic, index);
    }
  }
  return found;
}

function growth(facts: StatusFacts, topics: readonly TopicFacts[]): Advice {
  if (machineCount(facts) < 3) return { fix: ADD_NODES };
  const names = topics.filter((each) => !holdsState(each)).map(({ name }) => `--topic ${name}`);
  const selections = [
    ...(names.length < topics.length ? [" --internal-only"] : []),
    ...(names.length > 0 ? [` ${names.join(" ")}`] : []),
  ];
  const chosen = names.length > TOPICS_IN_COMMAND ? [""] : selections;
  const grow = chosen.map((selection) => `cluster grow${selection}`);
  const first = undrain(facts);
  return moves(facts, first === null ? grow : [first, ...grow]);
}

/** The command that removes the cordons, if fewer than three machines can take a replica. */
function undrain(facts: StatusFacts): string | null {
  const cordoned = facts.nodes.flatMap(({ id, isCordoned }) => (isCordoned ? id : []));
  const open = byMachine(facts.nodes).filter((nodes) =>
    nodes.some(({ isBroker, isCordoned }) => isBroker && !isCordoned),
  );
  return open.length < 3 ? `brokers undrain ${cordoned.join(" ")} --wait` : null;
}

/** A printed command must work, and one that moves replicas may need every broker. */
function moves(facts: StatusFacts, commands: readonly string[]): Advice {
  const absent = nodesIn(facts, "down", "fenced");
  if (absent.length > 0) return { fix: `Bring ${nodesText(absent)} back first. This finding then has a command.` };
  return { commands: commands.map((words) => commandLine(facts, words)) };
}

function quorumRisks(facts: StatusFacts): Finding[] {
  const nodes = sortedIds(facts.quorum.voters);
  if (nodes.length === 0) return [];
  if (nodes.length < 3) {
    const cost = nodes.length === 1 ? "lose the cluster's metadata" : "stop all elections and metadata changes";
    const message = `Losing node ${listed(nodes, "or")} would ${cost}: the quorum has ${counted(nodes.length, "voter")}.`;
    return [risk("few-voters", { nodes, message, fix: "Give the quorum three controllers: see docs/nodes.md." })];
  }
  const crowded = byMachine(facts.nodes)
    .map((own) => nodes.filter((id) => own.some((node) => node.id === id)))
    .find((inside) => nodes.length - inside.length < majorityOf(nodes.length));
  if (crowded !== undefined) {
    const message = `Losing the machine of ${nodesText(crowded)} would stop all elections and metadata changes.`;
    const fix = "Spread the controllers over three machines: see Replace or move a controller in docs/nodes.md.";
    return [risk("machine-placement", { nodes: crowded, message, fix })];
  }
  return racksOf(facts).flatMap(({ rack, nodes: members }) => {
    const inside = nodes.filter((id) => members.includes(id));
    if (nodes.length - inside.length >= majorityOf(nodes.length)) return [];
    return risk("rack-voters", {
      nodes: inside,
      message: `Losing rack ${rack} would stop all elections and metadata changes: ${nodesText(inside)} are ${inside.length} of the ${nodes.length} voters.`,
      fix: "Spread the controllers over three racks: see Replace or move a controller in docs/nodes.md.",
    });
  });
}

/** The brokers' defaults for topics that do not exist yet. Any broker's loss has the same effect on those. */
function defaultRisks(facts: StatusFacts): Finding[] {
  const broker = facts.nodes.find(({ isBroker, isCordoned }) => isBroker && !isCordoned);
  const obstacles = broker === undefined ? [] : obstaclesAfterLoss(facts, [broker.id]);
  if (obstacles.length === 0) return [];
  const distinct = (field: "what" | "cause"): string => listed([...new Set(obstacles.map((each) => each[field]))]);
  const message = `Losing any broker would stop ${distinct("what")}, because of ${distinct("cause")}.`;
  const fix = machineCount(facts) < 3 ? ADD_NODES : "Lower that minimum to 2 for all brokers, or add a broker.";
  return [risk("default-min-isr", { message, fix })];
}

/** A cluster stores the value with which it was founded, so raising it in the files alone changes nothing. */
function overriddenMinInsync(facts: StatusFacts): Finding[] {
  const brokers = facts.nodes.filter(
    ({ minInsync }) => minInsync !== undefined && minInsync.ofFile > minInsync.applied,
  );
  const { ofFile, applied } = brokers[0]?.minInsync ?? {};
  if (ofFile === undefined) return [];
  const nodes = brokers.map(({ id }) => id);
  return [
    risk("min-isr-overridden", {
      nodes,
      message: `min.insync.replicas=${ofFile} in the file of ${nodesText(nodes)} has no effect: the cluster's setting is ${applied}.`,
      fix: `Change the cluster's setting. If ${applied} is what you want, write that into the file.`,
      commands: [commandLine(facts, `configs --alter --broker-defaults --add-config min.insync.replicas=${ofFile}`)],
    }),
  ];
}
