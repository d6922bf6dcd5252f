/** Sends the request behind a znode write to the active controller. */
import { errorName, errors, KafkaError } from "../../../../protocol/errors.ts";
import type { Message } from "../../../../protocol/message.ts";
import {
  type ControllerChannel,
  type ControllerContext,
  ownContext,
} from "../../../broker/metadata/controller/channel.ts";
import { ZooKeeperError } from "../protocol/errors.ts";

export const TIMEOUT_MS = 30_000;

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

/** `outcomes` selects the errors in the response. Rejects with the KafkaError of the first one. */
export type ControllerCall = <Request, Response>(
  message: Message<Request, Response>,
  request: Request,
  outcomes: (response: Response) => readonly Outcome[],
) => Promise<void>;

export function anonymousCalls(channel: ControllerChannel, clientHost: string): ControllerCall {
  return callsWith(channel, (apiName, apiVersion) => ({
    apiName,
    apiVersion,
    clientId: "zookeeper",
    clientHost,
    principal: "User:ANONYMOUS",
    authMethod: "anonymous",
    listenerKind: "broker", // authorized and forwarded like the request of a broker's client
  }));
}

/** As the node itself, without ACLs. */
export function ownCalls(channel: ControllerChannel): ControllerCall {
  return callsWith(channel, (_, apiVersion) => ownContext(apiVersion));
}

function callsWith(
  channel: ControllerChannel,
  contextOf: (apiName: string, apiVersion: number) => ControllerContext,
): ControllerCall {
  return async (message, request, outcomes) => {
    const response = await channel.send(message, request, contextOf(message.name, message.versions[1]));
    const failed = outcomes(response).find(({ errorCode }) => errorCode !== 0);
    if (failed === undefined) return;
    const name = errorName(failed.errorCode);
    throw new KafkaError(name, failed.errorMessage ?? errors[name].message ?? name);
  };
}

/** ZooKeeper's responses have only a code, so the message is for the log. */
export function zooKeeperErrorOf({ error, message }: KafkaError): ZooKeeperError {
  if (error.endsWith("_AUTHORIZATION_FAILED")) return new ZooKeeperError("NOAUTH", message);
  if (error === "TOPIC_ALREADY_EXISTS") return new ZooKeeperError("NODEEXISTS", message);
  const mayRetry = error === "NOT_CONTROLLER" || error === "REQUEST_TIMED_OUT";
  return new ZooKeeperError(mayRetry ? "CONNECTIONLOSS" : "BADARGUMENTS", message);
}
