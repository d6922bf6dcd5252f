/** A stored topology description, in the text of Kafka Streams' `Topology.describe()`. */
import type {
  TopologyDescriptionNode as Node,
  TopologyDescription,
} from "../../../../protocol/generated/streams-group-describe.ts";
import { listText } from "../common/java.ts";

const SOURCE = 1;
const PROCESSOR = 2;

export function topologyText({ subtopologies, globalStores }: TopologyDescription): string {
  const parts = [
    ...subtopologies.map(({ subtopologyId, nodes }) => partText(subtopologyId, nodes)),
    ...globalStores.map(({ source, processor }, index) =>
      partText(`${subtopologies.length + index} for global store (will not generate tasks)`, [source, processor]),
    ),
  ];
  return `Topologies:\n${parts.join("")}`;
}

function partText(title: string, nodes: readonly Node[]): string {
  return `   Sub-topology: ${title}\n${nodes.map((node) => `    ${nodeText(node, nodes)}\n`).join("")}\n`;
}

function nodeText({ name, nodeType, sourceTopics, sinkTopic, stores, successors }: Node, all: readonly Node[]): string {
  const arrow = (sign: string, names: readonly string[]): string =>
    `\n      ${sign} ${names.toSorted().join(", ") || "none"}`;
  const predecessors = all.filter((other) => other.successors.includes(name)).map((other) => other.name);
  const [to, from] = [arrow("-->", successors), arrow("<--", predecessors)];
  if (nodeType === SOURCE) return `Source: ${name} (topics: ${listText(sourceTopics.toSorted())})${to}`;
  if (nodeType === PROCESSOR) return `Processor: ${name} (stores: ${listText(stores.toSorted())})${to}${from}`;
  return `Sink: ${name} (topic: ${sinkTopic})${from}`;
}
