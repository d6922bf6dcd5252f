/** /api/v1/balance and the operations on brokers: the same as `odradek balance` and `odradek brokers`. */

import type { FastifyInstance } from "fastify";
import { KafkaError } from "../../../../protocol/errors.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/generated/incremental-alter-configs.ts";
import { badRequest, HttpError, TooManyRequests } from "../../../common/http/errors.ts";
import { type ClusterAccess, Rejected } from "../../balancer/cluster/access.ts";
import { imageAccess } from "../../balancer/cluster/image-access.ts";
import { FACTOR_MAX, SAMPLE_MS_MAX } from "../../balancer/exchange.ts";
import {
  cancel,
  type Prepared,
  prepare,
  prepareDrain,
  prepareUndrain,
  preview,
  status,
  submit,
} from "../../balancer/operations.ts";
import { advanceRemoval, prepareRemoval } from "../../balancer/removal.ts";
import type { Plan, Removal } from "../../balancer/results.ts";
import { safeToStop } from "../../balancer/safe-to-stop.ts";
import type { JobStarted, PlanSummary } from "../balance-types.ts";
import type { Session } from "../kafka/session.ts";
import { INT32_MAX, integer, object } from "../requests/schemas.ts";
import { verdictFor } from "./health.ts";
import { type Resource, route } from "./route.ts";

const MOVES_LISTED = 1_000;
/** Each of these requests reads every partition of the cluster. */
const CONCURRENT_MAX = 8;

const throttle = { ...integer(0), description: "Bytes per second for each broker; 0 is no limit." };
const sampleSeconds = { ...integer(0, SAMPLE_MS_MAX / 1_000), description: "How long to measure the traffic." };

function mayAlter(session: Session): void {
  session.require("ALTER", "CLUSTER");
  session.require("ALTER_CONFIGS", "CLUSTER");
}

/** Each runs a request's work with the caller's access, after checking its ACLs. */
function guards() {
  let running = 0;
  /** DESCRIBE on the cluster shows every partition's name in Kafka's own APIs too. */
  const withCluster = async <Result>(session: Session, work: (access: ClusterAccess) => Promise<Result>) => {
    session.require("DESCRIBE", "CLUSTER");
    if (running >= CONCURRENT_MAX) throw new TooManyRequests("Too many requests to the balancer are running.");
    running++;
    try {
      return await work(accessOf(session));
    } catch (failure) {
      throw failure instanceof Rejected ? new HttpError(409, "POLICY_VIOLATION", failure.message) : failure;
    } finally {
      running--;
    }
  };
  const change = <Result>(session: Session, work: (access: ClusterAccess) => Promise<Result>) => {
    mayAlter(session);
    return withCluster(session, work);
  };
  return { withCluster, change };
}

function changing(summary: string, fields = {}, required: string[] = []) {
  return { summary, body: object({ ...fields, throttle }, required), authorize: mayAlter, isSliced: true };
}

type Guards = ReturnType<typeof guards>;

export const balance: Resource = async (app) => {
  const shared = guards();
  clusterRoutes(app, shared);
  brokerRoutes(app, shared);
};

function clusterRoutes(app: FastifyInstance, { withCluster, change }: Guards): void {
  route(
    app,
    "GET /api/v1/balance",
    { summary: "The balancer's job, and the moving partitions", isSliced: true },
    ({ session }) =>
      withCluster(session, async (access) => {
        const current = await status(access);
        return { ...current, moves: current.moves.slice(0, MOVES_LISTED), total: current.moves.length };
      }),
  );

  route(
    app,
    "GET /api/v1/balance/plan",
    { summary: "Plan the moves that balance the cluster", query: { sampleSeconds }, isSliced: true },
    ({ session, query }) =>
      withCluster(session, async (access) => summaryOf(await preview(access, balanceGoal(query.sampleSeconds)))),
  );

  route(app, "POST /api/v1/balance", changing("Balance the cluster", { sampleSeconds }), ({ session, body }) =>
    change(session, async (access) => start(access, await prepare(access, balanceGoal(body.sampleSeconds)), body)),
  );

  route(
    app,
    "DELETE /api/v1/balance",
    { summary: "Cancel the balancer's job", status: 204, isSliced: true },
    ({ session }) => change(session, (access) => cancel(access).then(() => null)),
  );

  route(
    app,
    "POST /api/v1/topics/:topic/replication-factor",
    changing("Change the replication factor", { replicationFactor: integer(1, FACTOR_MAX) }, ["replicationFactor"]),
    ({ session, name, body }) =>
      change(session, async (access) => {
        if (!session.image.topicsByName.has(name)) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
        const goal = { kind: "replication-factor", topics: [name], factor: body.replicationFactor } as const;
        return start(access, await prepare(access, goal), body);
      }),
  );
}

function brokerRoutes(app: FastifyInstance, { withCluster, change }: Guards): void {
  route(
    app,
    "POST /api/v1/brokers/:id/drain",
    changing("Cordon a broker, and move its replicas"),
    ({ session, name, body }) =>
      change(session, async (access) => start(access, await prepareDrain(access, [idOf(name)]), body)),
  );

  route(
    app,
    "POST /api/v1/brokers/:id/undrain",
    changing("Remove a broker's cordon, and balance"),
    ({ session, name, body }) =>
      change(session, async (access) => start(access, await prepareUndrain(access, [idOf(name)]), body)),
  );

  route(
    app,
    "POST /api/v1/brokers/:id/remove",
    changing("Take the next steps of removing a node"),
    ({ session, name, body }) =>
      change(session, async (access) => {
        const warnings: string[] = [];
        const prepared = await prepareRemoval(access, [idOf(name)], (message) => warnings.push(message));
        if (prepared !== null) warnings.push(...(await start(access, prepared, body)).warnings);
        const [removal] = await advanceRemoval(access, [idOf(name)], (message) => warnings.push(message));
        return { ...(removal as Removal), warnings };
      }),
  );

  route(
    app,
    "GET /api/v1/brokers/:id/safe-to-stop",
    { summary: "Whether a node can be stopped", isSliced: true },
    ({ session, name }) => {
      const findings = async () => (await verdictFor(session, { isFresh: true, waitMs: 5_000 })).findings;
      return withCluster(session, (access) => safeToStop(access, idOf(name), findings));
    },
  );
}

function accessOf({ services, client, caller }: Session): ClusterAccess {
  const context = { ...caller, apiVersion: IncrementalAlterConfigs.versions[1], listenerKind: "broker" } as const;
  return imageAccess({
    ...services,
    // The API would reject the cordon of another broker. The controller checks the caller's ACLs either way.
    send: (message, request) =>
      message.key === IncrementalAlterConfigs.key
        ? services.controller.send(message, request, context)
        : client.sendToAny(message, request),
    sendToBroker: (id, message, request) => client.send(id, message, request),
  });
}

function idOf(text: string): number {
  if (/^\d{1,10}$/.test(text) && Number(text) <= INT32_MAX) return Number(text);
  throw badRequest("The id of a node is an integer.");
}

function balanceGoal(seconds = 0) {
  return { kind: "balance", sampleMs: seconds * 1_000 } as const;
}

function summaryOf(plan: Plan): PlanSummary {
  return { ...plan, moves: plan.moves.slice(0, MOVES_LISTED), total: plan.moves.length };
}

async function start(
  access: ClusterAccess,
  { goal, plan, warnings, isIdle }: Prepared,
  body: { readonly throttle?: number },
): Promise<JobStarted> {
  const jobId = isIdle ? null : await submit(access, { action: "run", goal, throttle: body.throttle ?? null });
  if (jobId === null && !isIdle) {
    throw new Rejected(
      "The active controller runs no balancer. The odradek commands can move the partitions without it.",
    );
  }
  return { plan: summaryOf(plan), jobId, warnings };
}
