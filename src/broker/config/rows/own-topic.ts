/** Topic settings that only Odradek has. */
import { RESTORED_FROM_SETTING } from "../../../common/config/restored-from.ts";
import type { TopicRow } from "../../../common/config/row.ts";
import { CONNECT_OWNER, NO_OWNER, OWNER_SETTING } from "../../../common/config/topic-owner.ts";

export const MIRROR_SETTING = "odradek.mirror";
/** A restore keeps its topics read-only as a mirror does, under a name with this prefix. No mirror can have one. */
export const RESTORE_PREFIX = "restore:";
/** Before a mirror's name while a switch keeps the old primary's topic read-only, and nothing is copied into it yet. */
export const SWITCH_PREFIX = "switch:";
export const MIRROR_STOPPED_SETTING = "odradek.mirror.stopped";
/** It has no broker default, so a topic without it only keeps more records. */
export const BUDGET_AGE_SETTING = "odradek.disk.budget.min.age.ms";

// biome-ignore format: the facts of a row on one line, the sentence on the next
export const ownTopicRows = [
  { name: BUDGET_AGE_SETTING, type: "long", default: -1, min: -1, importance: "medium", internal: true, status: "works",
    doc: "Lets a broker that is near its odradek.disk.budget delete records before their retention, once every group has read them and they are this old. With -1 it deletes none." },
  { name: MIRROR_SETTING, type: "string", default: null, importance: "medium", internal: true, status: "works",
    doc: "The mirror that copies this topic from another cluster. The topic is read-only until it is promoted." },
  { name: MIRROR_STOPPED_SETTING, type: "boolean", default: false, importance: "low", internal: true, status: "works",
    doc: "Whether the promotion of this mirror topic has begun, so that nothing more is copied." },
  { name: OWNER_SETTING, type: "string", default: "", oneOf: ["", CONNECT_OWNER, NO_OWNER], importance: "low",
    internal: true, status: "works",
    doc: "'connect' marks a topic that holds the state of Kafka Connect, which then takes few settings and is out of the reach of the producer and consumer presets. 'none' makes _schemas or a topic with one of Connect's default names an ordinary topic." },
  { name: RESTORED_FROM_SETTING, type: "string", default: null, importance: "low", internal: true, status: "works",
    doc: "Set by odradek restore: the id of the topic that was backed up, and the end offset of each partition after the restore. An Iceberg sink goes on from there." },
] as const satisfies readonly TopicRow[];
