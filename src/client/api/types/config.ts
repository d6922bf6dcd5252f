/** The types that the producer, the consumers and the admin client share. */
import type { Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { logLevel } from "../constants.ts";
import type { Unchecked } from "./unchecked.ts";

/** Returns the `host:port` of some brokers, for addresses that change. */
export type BrokersFunction = () => string[] | Promise<string[]>;

/** The options of `new Kafka()`. All times are in ms. */
export interface KafkaConfig {
  /**
   * The `host:port` of some brokers, from which the client learns of the others. A function is called at each connect,
   * and again while no known broker responds.
   */
  brokers: string[] | BrokersFunction;
  /** Turns TLS on: true, or the options of `tls.connect`. */
  ssl?: ConnectionOptions | boolean | undefined;
  /** The SASL mechanism and its credentials. Default: no login. */
  sasl?: SASLOptions | Mechanism | undefined;
  /** Names the application in the brokers' logs, metrics and quotas. Default: "odradek". */
  clientId?: string | undefined;
  /** The time for opening a connection. It and `authenticationTimeout` add up to one limit. Default: 1000. */
  connectionTimeout?: number | undefined;
  /** The time for the login on a new connection. Default: 10000. */
  authenticationTimeout?: number | undefined;
  /** Has no effect: a session is renewed after 85 to 95 % of its lifetime. */
  reauthenticationThreshold?: number | undefined;
  /** How long to wait for a broker's response. Default: 30000. */
  requestTimeout?: number | undefined;
  /** If false, requests never time out. Default: true. */
  enforceRequestTimeout?: boolean | undefined;
  /** How long failed requests are retried. Each producer, consumer and admin client can override it. */
  retry?: RetryOptions | undefined;
  /** Opens the sockets instead of the client, for example through a proxy. */
  socketFactory?: ISocketFactory | undefined;
  /** How much the client logs. Default: `logLevel.INFO`. */
  logLevel?: logLevel | undefined;
  /** Sends the log to your own logger. Default: the console. */
  logCreator?: logCreator | undefined;
}

/** A failure is retried for as long as the delays that these options describe add up to. */
export interface RetryOptions {
  /** The number of delays. Infinity waits any outage out. Default: 5. */
  retries?: number | undefined;
  /** The first delay, in ms. Default: 300. */
  initialRetryTime?: number | undefined;
  /** The longest delay, in ms. Default: 30000. */
  maxRetryTime?: number | undefined;
  /** Each delay is this many times the one before. Default: 2. */
  multiplier?: number | undefined;
  /** The share by which a delay may be longer or shorter. Default: 0.2. */
  factor?: number | undefined;
  /** Whether a consumer goes on after an outage or a handler's failure has outlasted its retries. Default: always. */
  restartOnFailure?: ((error: Error) => Promise<boolean> | boolean) | undefined;
}

/** What a socket factory must connect to. */
export interface ISocketFactoryArgs {
  /** The broker's host name. */
  host: string;
  /** The broker's port. */
  port: number;
  /** The options of `tls.connect`; null without TLS. */
  ssl: Unchecked;
  /** The factory calls this when the socket is connected. */
  onConnect: () => void;
}
/** Opens a TCP or TLS socket to a broker. */
export type ISocketFactory = (args: ISocketFactoryArgs) => Socket;

/** What an `oauthBearerProvider` returns. */
export interface OauthbearerProviderResponse {
  /** The access token. */
  value: string;
  /** SASL extensions to send with the token. */
  extensions?: Record<string, string>;
}

/** A built-in SASL mechanism with its credentials. */
export type SASLOptions =
  | { mechanism: "plain" | "scram-sha-256" | "scram-sha-512"; username: string; password: string }
  | { mechanism: "oauthbearer"; oauthBearerProvider: () => Promise<OauthbearerProviderResponse> }
  | {
      mechanism: "oauthbearer";
      /** An identity provider that grants tokens for client credentials. */
      tokenEndpoint: string;
      clientId: string;
      clientSecret: string;
      scope?: string;
      extensions?: Record<string, string>;
    }
  | {
      mechanism: "aws";
      authorizationIdentity: string;
      accessKeyId: string;
      secretAccessKey: string;
      sessionToken?: string;
    }
  | { mechanism: "aws-msk-iam"; region?: string; profile?: string; roleArn?: string };
/** The names of the built-in SASL mechanisms. */
export type SASLMechanism = SASLOptions["mechanism"];

/** A SASL mechanism of the application's own. */
export interface Mechanism {
  /** The mechanism's name, as the broker knows it. */
  mechanism: string;
  /** Creates the authenticator for a connection. */
  authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator;
}

/** Performs the login of a custom SASL mechanism on one connection. */
export interface Authenticator {
  /** Exchanges the mechanism's messages, and rejects if the login fails. */
  authenticate(): Promise<void>;
}

/** What a custom SASL mechanism gets for a connection. */
export interface AuthenticationProviderArgs {
  /** The broker's host name. */
  host: string;
  /** The broker's port. */
  port: number;
  /** The client's logger. */
  logger: Logger;
  /**
   * Sends one SASL message, and returns the parsed response. The bytes of both directions begin with their length, as
   * an int32.
   */
  saslAuthenticate<Result>(args: {
    request: { encode(): Buffer | Promise<Buffer> };
    response?: { decode(raw: Buffer): Buffer | Promise<Buffer>; parse(data: Buffer): Result | Promise<Result> };
  }): Promise<Result | undefined>;
}

/** The content of a log entry. */
export interface LoggerEntryContent {
  /** The time of the entry, in ISO 8601 format. */
  readonly timestamp: string;
  /** What happened. */
  readonly message: string;
  /** A further detail of the entry. */
  // biome-ignore lint/suspicious/noExplicitAny: log creators read fields of any type without a cast.
  [field: string]: any;
}

/** What the function of a `logCreator` gets for each line. */
export interface LogEntry {
  /** The part of the client that logs, such as "Consumer". */
  namespace: string;
  /** The entry's level. */
  level: logLevel;
  /** The level's name, such as "WARN". */
  label: string;
  /** The message and its details. */
  log: LoggerEntryContent;
}

/** Gets the configured level, and returns the function that writes each log entry. */
export type logCreator = (level: logLevel) => (entry: LogEntry) => void;

/** Writes to the client's log. The fields of `extra` are added to the entry. */
export interface Logger {
  /** Logs at the level INFO. */
  info(message: string, extra?: object): void;
  /** Logs at the level ERROR. */
  error(message: string, extra?: object): void;
  /** Logs at the level WARN. */
  warn(message: string, extra?: object): void;
  /** Logs at the level DEBUG. */
  debug(message: string, extra?: object): void;
  /** Returns a logger whose entries have this namespace, and optionally a level of its own. */
  namespace(namespace: string, level?: logLevel): Logger;
  /** Changes how much this logger logs. */
  setLogLevel(level: logLevel): void;
}

/** What a listener that was added with `on` gets. */
export interface InstrumentationEvent<Payload> {
  /** A number that counts the client's events. kafkajs also has a number here, although its types say string. */
  id: Unchecked;
  /** The event's name. */
  type: string;
  /** When the event happened, in ms since the epoch. */
  timestamp: number;
  /** The details, which depend on the event. */
  payload: Payload;
}

/** Removes the listener that `on` has added. */
export type RemoveInstrumentationEventListener<_Name = string> = () => void;

/** Describes a request in an event. */
interface RequestFields {
  /** The number of the request's API. */
  apiKey: number;
  /** The name of the request's API, such as "Produce". */
  apiName: string;
  /** The version of the API that was used. */
  apiVersion: number;
  /** The broker's `host:port`. */
  broker: string;
  /** The client's `clientId`. */
  clientId: string;
  /** The request's number on its connection. */
  correlationId: number;
  /** When the request was queued, in ms since the epoch. */
  createdAt: number;
  /** When the request was sent, in ms since the epoch. */
  sentAt: number;
  /** How long the request waited before it was sent, in ms. */
  pendingDuration: number;
}

/** The client has connected. */
export type ConnectEvent = InstrumentationEvent<null>;
/** The client has disconnected. */
export type DisconnectEvent = InstrumentationEvent<null>;
/** A response of `size` bytes has arrived, `duration` ms after its request was sent. */
export type RequestEvent = InstrumentationEvent<RequestFields & { duration: number; size: number }>;
/** A request has had no response in time. */
export type RequestTimeoutEvent = InstrumentationEvent<RequestFields>;
/** The number of requests that wait to be sent to a broker has changed. */
export type RequestQueueSizeEvent = InstrumentationEvent<{ broker: string; clientId: string; queueSize: number }>;

/** The names of the events that producers, consumers and admin clients all have. */
export type ConnectionEvents<Role extends string> = {
  /** The client has connected. */
  readonly CONNECT: `${Role}.connect`;
  /** The client has disconnected. */
  readonly DISCONNECT: `${Role}.disconnect`;
  /** A response has arrived. */
  readonly REQUEST: `${Role}.network.request`;
  /** A request has had no response in time. */
  readonly REQUEST_TIMEOUT: `${Role}.network.request_timeout`;
  /** The number of requests that wait to be sent to a broker has changed. */
  readonly REQUEST_QUEUE_SIZE: `${Role}.network.request_queue_size`;
};

/** The type of each event of `ConnectionEvents`, by its name. */
export type ConnectionEventMap<Role extends string> = Record<`${Role}.connect` | `${Role}.disconnect`, ConnectEvent> &
  Record<`${Role}.network.request`, RequestEvent> &
  Record<`${Role}.network.request_timeout`, RequestTimeoutEvent> &
  Record<`${Role}.network.request_queue_size`, RequestQueueSizeEvent>;

/** The option of a call that can be cancelled. */
export interface Abortable {
  /** Cancels the call when it is aborted. */
  signal?: AbortSignal | undefined;
}

/** The methods that producers, consumers and admin clients all have. */
export interface Connectable<EventMap> {
  /** Connects to the cluster and logs in. */
  connect(options?: Abortable): Promise<void>;
  /** Ends the client's work, and closes its connections. */
  disconnect(): Promise<void>;
  /** Adds a listener for one of `events`, and returns the function that removes it. */
  on<Name extends keyof EventMap>(
    name: Name,
    listener: (event: EventMap[Name]) => void,
  ): RemoveInstrumentationEventListener;
  /** Returns this client's logger. */
  logger(): Logger;
  /**
   * Disconnects at the end of an `await using` block. Where the compiler's library lacks the symbol, Node's types
   * declare it.
   */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Where a partition is stored. */
export interface PartitionMetadata {
  /** The broker's error code for this partition, which is 0 without an error. */
  partitionErrorCode: number;
  /** The partition's number. */
  partitionId: number;
  /** The id of the broker that leads it, or -1 if none does. */
  leader: number;
  /** The ids of all brokers that store it. */
  replicas: number[];
  /** The ids of the in-sync replicas. */
  isr: number[];
  /** The ids of the replicas whose broker or disk is down. */
  offlineReplicas?: number[];
}

/** The headers of a message, by name. */
export interface IHeaders {
  /** The header's value, or an array if the message has several headers of this name. */
  [key: string]: Buffer | string | (Buffer | string)[] | undefined;
}

/** An offset in a partition. */
export interface PartitionOffset {
  /** The partition's number. */
  partition: number;
  /** The offset, as a decimal string. */
  offset: string;
}

/** Offsets in the partitions of one topic. */
export interface TopicOffsets {
  /** The topic's name. */
  topic: string;
  /** An offset for each partition. */
  partitions: PartitionOffset[];
}

/** Offsets in several topics. An offset to commit is that of the next message to read. */
export interface Offsets {
  /** The offsets, by topic. */
  topics: TopicOffsets[];
}

/** Some partitions of one topic. */
export interface TopicPartitions {
  /** The topic's name. */
  topic: string;
  /** The numbers of the partitions. */
  partitions: number[];
}

/** One member of a group. */
export interface MemberDescription {
  /** The address that the member connects from. */
  clientHost: string;
  /** The member's client id. */
  clientId: string;
  /** The id that the group knows the member by. */
  memberId: string;
  /** The member's partitions, which `AssignerProtocol.MemberAssignment` decodes. */
  memberAssignment: Buffer;
  /** The member's subscription, which `AssignerProtocol.MemberMetadata` decodes. */
  memberMetadata: Buffer;
}

/** The states of a classic consumer group. */
export type ConsumerGroupState = "Unknown" | "PreparingRebalance" | "CompletingRebalance" | "Stable" | "Dead" | "Empty";

/** The state and the members of a group. */
export interface GroupDescription {
  /** The number 0, because a failure rejects the call. */
  errorCode?: number;
  /** The group's id. */
  groupId: string;
  /** The group's current members. */
  members: MemberDescription[];
  /** The name of the assigner that the group uses. */
  protocol: string;
  /** The kind of its members, such as "consumer", "share", "streams" or "connect". */
  protocolType: string;
  /** A `ConsumerGroupState`, or a state of a newer kind of group, such as "Reconciling". */
  state: Unchecked;
}
