import { expect, test } from "bun:test";
import { Supervisor } from "./supervisor.ts";

/** A machine with the nodes 1 and 1001, which end when the test says so. */
function machine() {
  const [events, children, timers] = [[], new Map(), new Set()];
  const terminal = {
    print() {},
    printError() {},
    notifyReady: () => events.push("ready"),
    onStopSignal(stop) {
      terminal.signal = stop;
    },
  };
  const after = (_ms, fire) => {
    timers.add(fire);
    return () => timers.delete(fire);
  };
  const spawn = ([id], said, ready) => {
    const { promise: ended, resolve: end } = Promise.withResolvers();
    events.push(`start ${id}`);
    children.set(id, { end, said, ready: () => ready({}) });
    return { ended, stop: () => events.push(`stop ${id}`) };
  };
  const ports = { clock: { ticksMs: () => 0, after } };
  const exit = new Supervisor({ ports, terminal, spawn }, false, 1).run(new Map([1, 1001].map((id) => [id, [id]])));
  const elapse = () => {
    for (const fire of [...timers]) if (timers.delete(fire)) fire();
  };
  const end = async (id, code) => {
    children.get(id).end(code);
    await Bun.sleep(0);
    elapse();
    await Bun.sleep(0);
  };
  return {
    children,
    events,
    exit,
    end,
    elapse,
    ready: (id) => children.get(id).ready(),
    signal: () => terminal.signal(),
  };
}

test("the first node stops last, because the others need its controller", async () => {
  const { events, exit, end, ready, signal } = machine();
  for (const id of [1, 1001]) ready(id);
  signal();
  expect(events).toEqual(["start 1", "start 1001", "ready", "stop 1001"]);
  await end(1001, 0);
  expect(events.at(-1)).toBe("stop 1");
  await end(1, 0);
  expect(await exit).toBe(0);
});

test("a further node that cannot start is tried again, and keeps the first from nothing", async () => {
  const { events, end, ready } = machine();
  ready(1);
  await end(1001, 1);
  expect(events).toEqual(["start 1", "start 1001", "ready", "start 1001"]);
});

test("a first node that cannot start ends the machine", async () => {
  const { events, exit, end } = machine();
  await end(1, 1);
  await end(1001, 0);
  expect([await exit, events]).toEqual([1, ["start 1", "start 1001", "stop 1001"]]);
});

test.each(["signal", "elapse"])("a further node that hangs holds the first up only until: %s", (event) => {
  const nodes = machine();
  nodes.signal();
  expect(nodes.events).not.toContain("stop 1");
  nodes[event]();
  expect(nodes.events).toContain("stop 1");
});

test("a line of the log that looks like the banner makes no node ready", () => {
  const { children, events } = machine();
  for (const [id, { said }] of children) said(`Odradek 0 is ready: node ${id} of cluster c`);
  expect(events).not.toContain("ready");
});
