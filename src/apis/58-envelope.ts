/**
 * Envelope (key 58), v0: a broker forwards a client's request to the active controller, with the client's principal and
 * address (KIP-590). The response carries the whole inner response, header included. Errors: INVALID_REQUEST for a
 * request that is not forwardable, and NOT_CONTROLLER, on which the broker retries.
 */
import { Reader } from "../../protocol/bytes/reader.ts";
import { code, KafkaError } from "../../protocol/errors.ts";
import { type RequestHeader, readRequestHeader, responseFrame } from "../../protocol/frame.ts";
import { Envelope, type EnvelopeRequest, type EnvelopeResponse } from "../../protocol/generated/envelope.ts";
import { DefaultPrincipalData } from "../../protocol/generated/records/principal/default-principal-data.ts";
import { onCluster } from "./access.ts";
import { type AnyApi, api, ELEMENTS_MAX, type RequestContext } from "./api.ts";
import { type Call, invoke, type Transport } from "./invoke.ts";
import type { Services } from "./services.ts";

const FRAME_SIZE_BYTES = 4;

/** As Kafka's ApiKeys has it. */
const forwardable: ReadonlySet<string> = new Set([
  ...["CreateTopics", "DeleteTopics", "CreatePartitions", "ElectLeaders", "UnregisterBroker", "UpdateFeatures"],
  ...["AlterConfigs", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials"],
  ...["AlterPartitionReassignments", "ListPartitionReassignments", "DescribeQuorum", "AddRaftVoter", "RemoveRaftVoter"],
  ...["CreateAcls", "DeleteAcls", "CreateDelegationToken", "RenewDelegationToken", "ExpireDelegationToken"],
  ...["AllocateProducerIds", "UnregisterController"],
]);

export const envelope = api({
  message: Envelope,
  versions: [0, 0],
  listeners: ["controller"],
  access: [onCluster("CLUSTER_ACTION")],
  refused: (_, errorCode) => failed(errorCode),
  handle: (services, request, context) => unwrapped(services, request, context),
});

const failed = (errorCode: number): EnvelopeResponse => ({ responseData: null, errorCode });

async function unwrapped(
  services: Services,
  envelope: EnvelopeRequest,
  outer: RequestContext,
): Promise<EnvelopeResponse> {
  const reader = new Reader(envelope.requestData);
  reader.elementsMax = ELEMENTS_MAX;
  const header = readRequestHeader(reader, (key) => services.apis.find(({ message }) => message.key === key)?.message);
  const inner = services.apis.find(({ message }) => message.key === header.apiKey) as AnyApi;
  const { message, versions } = inner;
  const isServed = header.apiVersion >= versions[0] && header.apiVersion <= versions[1];
  if (!forwardable.has(message.name) || !isServed) return failed(code("INVALID_REQUEST"));
  if (services.quorum().leaderId !== services.nodeId) return failed(code("NOT_CONTROLLER"));
  const request = message.readRequest(reader, header.apiVersion);
  const call = { ...contextOf(envelope, header, outer), apiName: message.name };
  return invoke(services, inner, request, call, inEnvelope);
}

const inEnvelope: Transport<Call, EnvelopeResponse> = {
  arrivedMs: () => 0,
  failed: (_, __, failure) => {
    // These fail the Envelope itself.
    if (!(failure instanceof KafkaError) || failure.error === "NOT_CONTROLLER") throw failure;
  },
  respond: ({ message }, { apiVersion, correlationId }, response) => {
    if (typeof response === "symbol") return failed(code("INVALID_REQUEST"));
    const frame = responseFrame(message, response, apiVersion, correlationId);
    return { responseData: joined(frame).subarray(FRAME_SIZE_BYTES), errorCode: 0 };
  },
};

/** As if the client had sent the request here. */
function contextOf(
  { requestPrincipal, clientHostAddress }: EnvelopeRequest,
  { apiVersion, correlationId, clientId }: RequestHeader,
  outer: RequestContext,
): Call {
  return {
    meter: null,
    quotaStartMs: null,
    requestBytes: 0,
    apiVersion,
    correlationId,
    clientId: clientId ?? "",
    clientHost: hostOf(clientHostAddress) ?? outer.clientHost,
    listener: outer.listener,
    listenerKind: outer.listenerKind,
    isForwarded: true,
    connectionId: outer.connectionId,
    ...(requestPrincipal === null ? { principal: outer.principal } : clientOf(requestPrincipal)),
    afterSent: (run) => outer.afterSent(run),
    disconnect: () => outer.disconnect(),
    holdNext: () => outer.holdNext(),
    onClose: (run) => outer.onClose(run),
  };
}

/** The forwarding broker authenticated the client, whatever the security of its own listener. */
function clientOf(bytes: Uint8Array): Pick<RequestContext, "principal" | "authMethod"> {
  const reader = new Reader(bytes);
  const version = reader.int16();
  const { type, name, tokenAuthenticated } = DefaultPrincipalData.read(reader, version);
  return { principal: `${type}:${name}`, authMethod: tokenAuthenticated ? "delegationToken" : "credentials" };
}

function hostOf(bytes: Uint8Array): string | null {
  if (bytes.length === 4) return bytes.join(".");
  if (bytes.length !== 16) return null;
  const groups = Array.from({ length: 8 }, (_, at) => ((bytes[2 * at] as number) << 8) | (bytes[2 * at + 1] as number));
  return groups.map((group) => group.toString(16)).join(":");
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((total, chunk) => total + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
