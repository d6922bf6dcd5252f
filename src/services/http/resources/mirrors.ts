/** /api/v1/mirrors: the commands of `odradek mirror`. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { parsePropertiesFile } from "../../../common/files/properties-file.ts";
import { badRequest, HttpError } from "../../../common/http/errors.ts";
import type { MirrorChanges, MirrorCommand, MirrorResults } from "../../mirror/types.ts";
import type { Session } from "../kafka/session.ts";
import type { MirrorBody } from "../mirror-types.ts";
import { flag, integer, name, object, text } from "../requests/schemas.ts";
import { type Resource, route } from "./route.ts";

const texts = { type: "object", additionalProperties: text };
const changes = {
  source: object({ properties: texts, files: texts }, ["properties"]),
  sourceConfig: text,
  topics: text,
  groups: text,
  acls: flag,
  users: flag,
  quotas: flag,
  policies: flag,
  onGap: { type: "string", enum: ["continue", "pause"] },
  startAt: { anyOf: [{ type: "string", enum: ["earliest", "latest"] }, integer(0)] },
  failback: flag,
  deleteDelayMs: integer(0),
  otherRegistry: flag,
  throttle: integer(0),
  replicationFactor: integer(1),
};
const topics = text;
const timeoutMs = integer(1);

const authorize = (session: Session): void => session.require("ALTER", "CLUSTER");

async function run<Command extends MirrorCommand>(
  session: Session,
  command: Command,
): Promise<MirrorResults[Command["action"]]> {
  if (command.action === "list" || command.action === "describe") session.require("DESCRIBE", "CLUSTER");
  else authorize(session);
  const { mirrors } = session.services;
  if (mirrors === undefined) throw new KafkaError("BROKER_NOT_AVAILABLE", "This node is not a broker.");
  return mirrors.command(command).catch((cause: unknown) => {
    const isConflict = cause instanceof KafkaError && ["POLICY_VIOLATION", "DUPLICATE_RESOURCE"].includes(cause.error);
    throw isConflict ? new HttpError(409, cause.error, cause.message) : cause;
  }) as Promise<MirrorResults[Command["action"]]>;
}

function changesOf({ sourceConfig, ...rest }: MirrorBody): MirrorChanges {
  if (sourceConfig === undefined) return rest;
  if (rest.source !== undefined) throw badRequest("Give either source or sourceConfig, not both.");
  const properties = propertiesIn(sourceConfig);
  const file = Object.keys(pastedForms).find((name) => properties[name]);
  if (file !== undefined) throw badRequest(`${file} names a file, which a broker does not read. ${pastedForms[file]}`);
  return { ...rest, source: { properties } };
}

const pastedForms: Readonly<Record<string, string>> = {
  "ssl.truststore.location":
    "Paste the certificate instead: ssl.truststore.type=PEM, and its PEM text on one line as ssl.truststore.certificates.",
  "ssl.keystore.location":
    "Paste the certificate and its key instead: ssl.keystore.type=PEM, and their PEM texts, each on one line, " +
    "as ssl.keystore.certificate.chain and ssl.keystore.key.",
};

function propertiesIn(sourceConfig: string): Record<string, string> {
  try {
    return Object.fromEntries(parsePropertiesFile(Buffer.from(sourceConfig)).settings);
  } catch (cause) {
    throw cause instanceof ConfigError ? badRequest(`sourceConfig: ${cause.message}`) : cause;
  }
}

export const mirrors: Resource = async (app) => {
  route(app, "GET /api/v1/mirrors", { summary: "List mirrors" }, ({ session }) => run(session, { action: "list" }));

  const create = {
    summary: "Create a mirror",
    body: object({ name, ...changes }, ["name", "topics"]),
    authorize,
    status: 201,
  } as const;
  route(app, "POST /api/v1/mirrors", create, ({ session, body }) =>
    run(session, { ...changesOf(body), action: "create", name: body.name }),
  );

  route(app, "GET /api/v1/mirrors/:mirror", { summary: "A mirror's state and lag" }, (call) =>
    run(call.session, { action: "describe", name: call.name }),
  );

  const alter = { summary: "Change a mirror", body: object(changes), authorize };
  route(app, "PATCH /api/v1/mirrors/:mirror", alter, (call) =>
    run(call.session, { ...changesOf(call.body), action: "alter", name: call.name }),
  );

  const remove = { summary: "Delete a mirror; its topics stay", query: { force: flag } };
  route(app, "DELETE /api/v1/mirrors/:mirror", remove, (call) =>
    run(call.session, { ...call.query, action: "delete", name: call.name }),
  );

  const pause = { summary: "Pause a mirror or some of its topics", body: object({ topics }), authorize };
  route(app, "POST /api/v1/mirrors/:mirror/pause", pause, (call) =>
    run(call.session, { ...call.body, action: "pause", name: call.name }),
  );

  const resume = {
    summary: "Resume a mirror or some of its topics",
    body: object({ topics, truncate: flag, force: flag }),
    authorize,
  };
  route(app, "POST /api/v1/mirrors/:mirror/resume", resume, (call) =>
    run(call.session, { ...call.body, action: "resume", name: call.name }),
  );

  const promote = {
    summary: "Wait until all is copied, and make topics writable",
    body: object({ topics, force: flag, timeoutMs }),
    authorize,
  };
  route(app, "POST /api/v1/mirrors/:mirror/promote", promote, (call) =>
    run(call.session, { ...call.body, action: "promote", name: call.name }),
  );

  const switching = {
    summary: "Make the source read-only, promote, and mirror back",
    body: object({ reverse: changes.source, source: changes.source, timeoutMs }, ["reverse"]),
    authorize,
  };
  route(app, "POST /api/v1/mirrors/:mirror/switch", switching, (call) =>
    run(call.session, { ...call.body, action: "switch", name: call.name }),
  );

  const cancel = {
    summary: "Cancel a switch, and leave the source writable",
    body: object({ source: changes.source }),
    authorize,
  };
  route(app, "POST /api/v1/mirrors/:mirror/cancel", cancel, (call) =>
    run(call.session, { ...call.body, action: "cancel", name: call.name }),
  );

  const failover = {
    summary: "Make topics writable without the source",
    body: object({ topics, consistent: flag, timeoutMs }),
    authorize,
  };
  route(app, "POST /api/v1/mirrors/:mirror/failover", failover, (call) =>
    run(call.session, { ...call.body, action: "failover", name: call.name }),
  );
};
