/** `kafka-avro-console-producer` and its five twins: the console tools with Confluent's reader or formatter. */
import type { SchemaType } from "../../common/schemas/schema.ts";
import type { Tool } from "../frame/tool.ts";
import { command as consumer } from "./console-consumer.ts";
import { command as producer } from "./console-producer.ts";
import { formatterClassOf, readerClassOf } from "./formatters/schema-classes.ts";

export const producerOf = (type: SchemaType): Tool => withDefault(producer, "line-reader", readerClassOf(type));

export const consumerOf = (type: SchemaType): Tool => withDefault(consumer, "formatter", formatterClassOf(type));

function withDefault(command: Tool, option: string, value: string): Tool {
  return {
    ...command,
    run: (options, context) =>
      command.run({ ...options, [option]: options[option] ?? value } as typeof options, context),
  };
}
