/** The entry of the public client: one cluster and one login, for producers, consumers and admin clients. */
import type { ClientPorts } from "../client.ts";
import { createAdmin } from "./admin/admin.ts";
import type { Context } from "./connection.ts";
import { logLevel } from "./constants.ts";
import { createConsumer } from "./consumer/consumer.ts";
import { createShareConsumer } from "./consumer/share-consumer.ts";
import { KafkaJSNonRetriableError } from "./errors.ts";
import { localMembersOf } from "./local-members.ts";
import { consoleLogCreator, createLogger } from "./logger.ts";
import { loginOf } from "./login.ts";
import { checkOptions, fromFlag, is, type Rules, rule } from "./options.ts";
import { environmentLogLevel, platformPorts } from "./platform.ts";
import { createProducer } from "./producer/producer.ts";
import type { AdminConfig, KafkaAdmin } from "./types/admin.ts";
import type { KafkaConfig, Logger } from "./types/config.ts";
import type { ConsumerConfig, KafkaConsumer, KafkaShareConsumer, ShareConsumerConfig } from "./types/consumer.ts";
import type { Producer, ProducerConfig } from "./types/producer.ts";

const SHARE_CONFIG = Symbol("the options of shareConsumer");

const rules: Rules<KafkaConfig> = {
  brokers: rule("an array of host:port, or a function", (value) => Array.isArray(value) || typeof value === "function"),
  ssl: rule("a boolean or TLS options", (value) => typeof value === "boolean" || typeof value === "object", fromFlag),
  sasl: is.object,
  clientId: is.string,
  connectionTimeout: is.amount(0),
  authenticationTimeout: is.amount(0),
  reauthenticationThreshold: is.number,
  requestTimeout: is.amount(1),
  enforceRequestTimeout: is.boolean,
  retry: is.object,
  socketFactory: is.function,
  logLevel: is.number,
  logCreator: is.function,
};

/** Names under which other clients take TLS and SASL. Ignoring one would connect without them. */
const SECURITY_OPTION = /^(tls|ssl|sasl|security)/i;

/** The addresses of one cluster and the login to it. It opens no connection itself, and creates the clients that do. */
export class Kafka {
  readonly #context: Context;

  constructor(config: KafkaConfig);
  /** @internal The simulator brings its own ports. */
  constructor(config: KafkaConfig, ports: ClientPorts);
  constructor(given: KafkaConfig, ownPorts?: ClientPorts) {
    const warnings: string[] = [];
    const config = checkOptions("Kafka", given, rules, (message) => warnings.push(message));
    const foreign = Object.entries(given).find(
      ([name, value]) => value && SECURITY_OPTION.test(name) && !(name in rules),
    );
    if (foreign !== undefined) {
      throw new KafkaJSNonRetriableError(
        `Unknown option ${foreign[0]} of Kafka: use ssl and sasl. Refusing to connect, because it affects security.`,
      );
    }
    if (config.reauthenticationThreshold !== undefined) {
      warnings.push("reauthenticationThreshold has no effect: a session is renewed after 85 to 95 % of its lifetime.");
    }
    const level = environmentLogLevel() ?? config.logLevel ?? logLevel.INFO;
    const logger = createLogger((config.logCreator ?? consoleLogCreator)(level), () => level);
    for (const message of warnings) logger.warn(message);
    const ports = ownPorts ?? platformPorts(config);
    const login = config.sasl ? loginOf(config.sasl, ports, logger.namespace("SASL")) : undefined;
    this.#context = { config, ports, logger, login, members: localMembersOf(ownPorts), lastProduceOutageMs: -Infinity };
  }

  /** Creates a producer, which writes messages. */
  producer(config: ProducerConfig = {}): Producer {
    return createProducer(this.#context, config);
  }

  /** Creates a member of a consumer group, which reads the partitions that are assigned to it. */
  consumer(config: ConsumerConfig): KafkaConsumer {
    const shared = (config as { [SHARE_CONFIG]?: [ShareConsumerConfig] } | undefined)?.[SHARE_CONFIG];
    if (shared !== undefined) return createShareConsumer(this.#context, ...shared) as unknown as KafkaConsumer;
    return createConsumer(this.#context, config);
  }

  /** Creates a member of a share group, which reads a topic as a queue. It needs Kafka 4.2 or later. */
  shareConsumer(config: ShareConsumerConfig): KafkaShareConsumer {
    // Instrumentation for kafkajs, such as OpenTelemetry's, wraps `consumer` and the `run` of what that returns.
    const marked = { ...config, [SHARE_CONFIG]: [config] };
    return Kafka.prototype.consumer.call(this, marked) as unknown as KafkaShareConsumer;
  }

  /** Creates an admin client, which manages topics, groups, configs and ACLs. */
  admin(config: AdminConfig = {}): KafkaAdmin {
    return createAdmin(this.#context, config);
  }

  /** Returns the logger, through which your own code can log as well. */
  logger(): Logger {
    return this.#context.logger;
  }
}
