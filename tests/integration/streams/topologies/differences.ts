/**
 * The entries of "Differences from Java" in docs/streams.md that a random topology can show. Each one gives our results
 * Java's behaviour in that one respect, so the comparison stays exact and any other difference fails.
 */

/** Calls `wrap(context, create)` in place of the `create` of the table's node. */
function wrapNode({ flow }, wrap) {
  const node = flow.graph.topology.parts.nodes.find(({ name }) => name === flow.node);
  const { create } = node;
  node.create = (context) => wrap(context, create);
}

/** Java forwards the old value of the last change that the node received for the key. */
function forwardReceivedOldValues(table) {
  wrapNode(table, (context, create) => {
    const received = new Map();
    const forward = context.forward.bind(context);
    context.forward = (record) =>
      forward({ ...record, value: { ...record.value, oldValue: received.get(record.key) } });
    const process = create(context);
    return (record) => {
      received.set(record.key, record.value.oldValue);
      process(record);
    };
  });
}

/** Opens an operator or a view so that it learns of no change before it is forwarded. */
function withoutWatchers({ task }, open) {
  const counts = Array.from(task.stores.values(), (store) => [store, store.watchers.length]);
  const opened = open();
  for (const [{ watchers }, count] of counts) watchers.length = count;
  return opened;
}

/** Java's join does not know what it has forwarded. Each side goes by the other table's present row. */
function joinWithPresentRows({ flow }) {
  const { nodes } = flow.graph.topology.parts;
  const { parents } = nodes.find(({ name }) => name === flow.node);
  for (const side of nodes.filter(({ name }) => parents.includes(name))) {
    const { create } = side;
    side.create = (context) => withoutWatchers(context, () => create(context));
  }
}

/** Java removes a key from the buffer after it has forwarded it, so a join still sees the value from before. */
function showValuesAfterForwarding(table) {
  let forwarded = null;
  wrapNode(table, (context, create) => {
    const forward = context.forward.bind(context);
    context.forward = (record) => {
      forwarded = record;
      forward(record);
      forwarded = null;
    };
    return create(context);
  });
  const { view } = table.flow.table;
  table.flow.table.view = () => {
    const { stores, open } = view();
    const before = ({ oldValue }) => (oldValue === null ? null : { value: oldValue, timestamp: -1 });
    return {
      stores,
      open(context) {
        const lookUp = withoutWatchers(context, () => open(context));
        return (key) => (forwarded?.key === key ? before(forwarded.value) : lookUp(key));
      },
    };
  };
}

/** By the manual's words. Each takes a line of a program and the table that the line has built. */
export const differences = {
  // First, so that it gets the old values before the next one replaces them.
  "A join sees a value of a suppressed table": (line, table) => {
    if (line.startsWith("suppress ")) showValuesAfterForwarding(table);
  },
  "a value that `suppress` has held back": (line, table) => {
    if (line.startsWith("suppress ")) forwardReceivedOldValues(table);
  },
  "both rows of a join of two tables change at once": (line, table) => {
    if (line.startsWith("tableJoin ")) joinWithPresentRows(table);
  },
  "an uncached, stored join of two tables": (line, table, isCacheOn) => {
    const stores = isCacheOn ? /(uncached|versioned)$/ : /(uncached|versioned|named)$/;
    if (line.startsWith("tableJoin ") && stores.test(line)) forwardReceivedOldValues(table);
  },
};
