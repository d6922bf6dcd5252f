/**
 * A planned switch at the new primary: demote the source, promote this cluster, and let the source mirror it. Each step
 * may be repeated, and no step makes a topic writable in both clusters (ADR 63). `demotion.ts` is the source's side.
 */

import { messageOf } from "../../../../base/message-of.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { policyViolation } from "../context.ts";
import { isStopped } from "../controller.ts";
import { sendCommand } from "../send-command.ts";
import { connect, sourceMetadata } from "../source.ts";
import type { MirrorCommand, MirrorResults, Promotion } from "../types.ts";
import { Interrupted, type Mirror } from "./mirror.ts";
import { promote } from "./promotion.ts";
import { wantedTopics } from "./topics.ts";

/** What a step at the source may take beyond its own timeout. */
const STEP_MS = 45_000;
const INTERRUPT_POLL_MS = 200;
/** The credentials of the other cluster are gone by then, so it cannot be asked. */
const COMPLETED_EARLIER =
  "This switch was completed earlier, so nothing was changed or checked. If the other cluster has been promoted or " +
  "failed over since, both are writable: create this mirror again with --failback.";
const NEEDS_ODRADEK =
  "This attempt changed nothing. If the source is not Odradek, or is of a release without switch, use promote.";

type Switch = Extract<MirrorCommand, { action: "switch" }>;

export async function switchOver(mirror: Mirror, command: Switch): Promise<Promotion> {
  const { name } = mirror;
  if (mirror.row.switchStep === "done") return { name, topics: [], warnings: [COMPLETED_EARLIER] };
  const promotion =
    mirror.row.switchStep === undefined ? await demoteAndPromote(mirror, command) : { name, topics: [], warnings: [] };
  await mirror.patch({ switchStep: "reversing" });
  const back = await mirror
    .withSource((client) =>
      atSource(mirror, client, command, { action: "reverse", name, topicNames: promotedTopics(mirror) }),
    )
    .catch((cause) => {
      throw policyViolation(
        `${messageOf(cause)} The topics are writable here, but not mirrored back yet. Run the switch again.`,
      );
    });
  await mirror.patch({ switchStep: "done" });
  const stuck = back.topics.flatMap(({ topic, error, pause }) => {
    const problem = pause?.message ?? error;
    return problem === null ? [] : `The old primary does not copy ${topic} yet. ${problem}`;
  });
  return { name, topics: promotion.topics, warnings: [...promotion.warnings, ...stuck] };
}

/** Without those that were deleted and created again since, which lack the old primary's records. */
function promotedTopics({ context, name }: Mirror): string[] {
  return [...context.state.all("topic", name)].flatMap(([topic, { topicId }]) =>
    context.image().topicsByName.get(topic)?.id === topicId ? topic : [],
  );
}

async function demoteAndPromote(mirror: Mirror, command: Switch): Promise<Promotion> {
  const { context, name } = mirror;
  // A read-only command finds a source that cannot switch, without leaving it open whether that has been demoted.
  await mirror
    .withSource((client) => atSource(mirror, client, command, { action: "starts" }))
    .catch((cause) => {
      throw policyViolation(`${messageOf(cause)} ${NEEDS_ODRADEK}`);
    });
  let hasAsked = false;
  const demote = async (client: Client, timeoutMs: number): Promise<Map<string, readonly number[]>> => {
    const topicNames = (await wantedTopics(mirror, client)).map((topic) => topic.name);
    const request = {
      name,
      source: command.reverse,
      sourceClusterId: context.clusterId,
      settings: mirror.row.settings,
    };
    hasAsked = true;
    return new Map(await atSource(mirror, client, command, { action: "demote", ...request, topicNames, timeoutMs }));
  };
  return promote(mirror, { action: "promote", name, timeoutMs: command.timeoutMs }, demote).catch((cause) => {
    if (!hasAsked) throw cause;
    const hasBegun = [...context.state.all("topic", name)].some(
      ([topic, row]) => row.isPromoted || isStopped(context.image(), topic),
    );
    const undo = `If the source has become read-only, odradek mirror delete ${name} --force there gives the switch up.`;
    throw policyViolation(`${messageOf(cause)} The switch can be run again.${hasBegun ? "" : ` ${undo}`}`);
  });
}

/** With the command's own properties for the source, if it has some. */
async function atSource<Step extends MirrorCommand>(
  mirror: Mirror,
  stored: Client,
  { source }: Switch,
  step: Step,
): Promise<MirrorResults[Step["action"]]> {
  const { context } = mirror;
  if (source !== undefined) context.config.providers.checkDeclared(Object.entries(source.properties));
  const client = source === undefined ? stored : await connect(context, source);
  if (client !== stored) void closeWith(client, stored);
  try {
    await client.retry(() => sourceMetadata(client, mirror.row.sourceClusterId, []));
    return await sendCommand(client, step, STEP_MS);
  } catch (cause) {
    if (stored.isClosed) throw new Interrupted();
    const isDenied = cause instanceof KafkaError && cause.error === "CLUSTER_AUTHORIZATION_FAILED";
    const hint = isDenied
      ? " A switch needs Alter on that cluster: give --source-config for a principal that has it."
      : "";
    throw policyViolation(`At the old primary: ${messageOf(client.explain(cause))}${hint}`);
  } finally {
    if (client !== stored) client.close();
  }
}

/** A failover interrupts a command by closing the mirror's own client. */
async function closeWith(client: Client, stored: Client): Promise<void> {
  while (!client.isClosed && !stored.isClosed) await client.sleep(INTERRUPT_POLL_MS);
  client.close();
}
