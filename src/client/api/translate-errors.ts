/** Turns the failures of the client layer into the errors of the public client. */
import { type ErrorName, errors, KafkaError } from "../../../protocol/errors.ts";
import { ClientError } from "../errors.ts";
import { ChannelError } from "../network/channel-error.ts";
import {
  KafkaJSConnectionClosedError,
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSOffsetOutOfRange,
  KafkaJSProtocolError,
  KafkaJSRequestTimeoutError,
  KafkaJSSASLAuthenticationError,
  KafkaJSServerDoesNotSupportApiKey,
} from "./errors.ts";

/** The messages of the errors for a call during and after the application's own `disconnect`. */
export const disconnectedMessages = {
  during: "The client has been disconnected.",
  after: "The producer is disconnected",
} as const;

/** Kafka has renamed these since kafkajs took its names. */
const formerNames: Partial<Record<ErrorName, string>> = {
  UNKNOWN_SERVER_ERROR: "UNKNOWN",
  NOT_LEADER_OR_FOLLOWER: "NOT_LEADER_FOR_PARTITION",
  COORDINATOR_LOAD_IN_PROGRESS: "GROUP_LOAD_IN_PROGRESS",
  COORDINATOR_NOT_AVAILABLE: "GROUP_COORDINATOR_NOT_AVAILABLE",
  NOT_COORDINATOR: "NOT_COORDINATOR_FOR_GROUP",
};

export function protocolError({ error, code, message }: KafkaError): KafkaJSProtocolError {
  const fields = { type: formerNames[error] ?? error, code, message, retriable: errors[error].retriable };
  return error === "OFFSET_OUT_OF_RANGE" ? new KafkaJSOffsetOutOfRange(fields) : new KafkaJSProtocolError(fields);
}

/** An error that is not the client layer's, such as one from a user's function, is returned as it is. */
export function translate(failure: unknown): Error {
  if (!(failure instanceof Error)) {
    // NestJS turns a handler's error into a plain object.
    const { message } = Object(failure) as { readonly message?: unknown };
    return new KafkaJSError(typeof message === "string" ? message : String(failure), { cause: failure });
  }
  if (!(failure instanceof KafkaError || failure instanceof ClientError || failure instanceof ChannelError))
    return failure;
  let root: Error = failure;
  while (root.cause instanceof KafkaError || root.cause instanceof ClientError || root.cause instanceof ChannelError) {
    root = root.cause;
  }
  if (root instanceof ChannelError) return connectionError(root);
  if (root instanceof KafkaError) return protocolError(new KafkaError(root.error, failure.message));
  return new KafkaJSNonRetriableError(failure);
}

function connectionError({ message, failure, step, followsTimeout }: ChannelError): KafkaJSError {
  const broker = /^(\S+:\d+): /.exec(message)?.[1];
  if (failure === "closed") return new KafkaJSNonRetriableError(disconnectedMessages.during);
  if (followsTimeout) return new KafkaJSRequestTimeoutError(message);
  if (failure === "unsupportedVersion") return new KafkaJSServerDoesNotSupportApiKey(message);
  if (step === "login") return new KafkaJSSASLAuthenticationError(message);
  if (step === null) {
    return new KafkaJSConnectionClosedError(`${message}; if the listener requires SASL, set the sasl option.`, {
      broker,
    });
  }
  const hints = {
    connect: "check the brokers option, and the broker's advertised.listeners",
    handshake: "check that the listener uses TLS, and that the broker behind a proxy is running",
    tls: "check the ssl option",
    versions: "check the port, and whether the listener needs the ssl option or a client certificate",
    token: "check the token provider of the sasl option",
    credentials: "the broker's log has the cause, such as an unavailable LDAP directory",
  };
  const code = failure === "refused" ? "ECONNREFUSED" : undefined;
  return new KafkaJSConnectionError(`Cannot connect to ${message}; ${hints[step]}.`, {
    broker,
    code,
    retriable: step !== "tls",
  });
}
