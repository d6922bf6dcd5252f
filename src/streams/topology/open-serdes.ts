/** Lets the serdes that need it, such as those of the schema registry, prepare for their topics. */

import { hooksOf } from "../serde-hooks.ts";
import { openPair, type SerdePair } from "../serdes.ts";
import { firstUserOf, homeOfSink, inputTopicsOf } from "./key-homes.ts";
import type { Plan } from "./plan.ts";
import { changelogTopic, matches, sinkTopics } from "./topics.ts";

export async function openSerdes(
  plan: Plan,
  applicationId: string,
  existing: readonly string[],
  peers = new Set<object>(),
): Promise<void> {
  const { subtopologies, globals } = plan;
  const joined = (serdes: SerdePair): SerdePair => {
    for (const serde of [serdes.keySerde, serdes.valueSerde]) hooksOf(serde).join?.(peers);
    return serdes;
  };
  const sources = [...subtopologies.flatMap((each) => each.sources), ...globals.map(({ source }) => source)];
  for (const source of sources.filter(({ isInternal }) => !isInternal).map((each) => joined(each) as typeof each)) {
    const topics = [...source.topics, ...existing.filter((topic) => matches(applicationId, source, topic))];
    for (const topic of topics) await openPair(source, { topic, isWritten: false, isInternal: false });
  }
  for (const { sinks, stores } of subtopologies) {
    for (const sink of sinks) {
      const home = homeOfSink(plan, applicationId, sink);
      const use = { isWritten: true, isInternal: sink.isInternal, inputTopics: inputTopicsOf(plan, sink) };
      joined(sink);
      if (home !== null && !home.source.isInternal) {
        const topic = `${sinkTopics(applicationId, sink)[0]}-home`;
        await home.source.keySerde.open?.({ ...use, topic, isKey: true, recordsSchemaOf: home.topic });
      }
      for (const topic of sinkTopics(applicationId, sink))
        await openPair(sink, { ...use, topic }, home === null ? [] : [home.topic]);
    }
    for (const store of stores) {
      const use = { isWritten: true, isInternal: true, inputTopics: inputTopicsOf(plan, firstUserOf(plan, store)) };
      await openPair(joined(store.content ?? store), { ...use, topic: changelogTopic(applicationId, store) });
    }
  }
}
