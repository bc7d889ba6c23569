// A whole agent with a pod, a Service and the ingress proxy, on virtual time, in a namespace of its own.
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { proxySection } from '@berth/api/ingress';
import { timersOver, VirtualWorld } from '@berth/world';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { sectionMessages } from '../../../../test/support/node-agent/section-messages.ts';
import { serveCalls } from '../overlay/lab-calls.ts';
import { EngineNode, untilTerminated } from '../support/engine-node.ts';

export interface Activity {
  /** The times at which timers ran, apart from the session's heartbeat. */
  readonly wakeUps: number;
  readonly programs: readonly string[];
}

export interface IdleCalls {
  start(): Promise<void>;
  pass(seconds: number): Promise<Activity>;
  stop(): Promise<void>;
}

const stepMs = 500;
const virtual = new VirtualWorld({ seed: 1, startWallMs: Date.now(), clockReadUs: 0 });
let wakeUps = 0;
const counted = timersOver((delayMs, run) =>
  virtual.timers.after(delayMs, () => {
    // The scripted server asks for a heartbeat at every step.
    if (delayMs !== stepMs) wakeUps += 1;
    run();
  }),
);
const children: ChildProcess[] = [];
subscribe('child_process', (message) => children.push((message as { process: ChildProcess }).process));

let pacing = virtual.pace();
let node: EngineNode | undefined;

/** Virtual time must not advance while the agent waits for a file or a program. */
async function settle(): Promise<void> {
  const isRunning = ({ exitCode, signalCode, spawnargs, stdout }: ChildProcess) =>
    !spawnargs.includes('monitor') && ((exitCode ?? signalCode) === null || stdout?.destroyed === false);
  for (let quietTurns = 0; quietTurns < 3; await nextTurn()) {
    const isBusy = children.some(isRunning) || process.getActiveResourcesInfo().some((name) => name.includes('Req'));
    quietTurns = isBusy ? 0 : quietTurns + 1;
  }
}

serveCalls({
  async start() {
    const world = { clock: virtual.clock, random: virtual.random, timers: counted };
    node = await EngineNode.open({ world, machinePid: process.ppid });
    const { block, name, podCidr, server } = node;
    await node.stop();
    await server.until('the session has ended', () => server.sessions.length === 0);
    server.heartbeatIntervalMs = stepMs;
    await node.boot();
    const ports = [port([endpoint('10.251.9.9')], { nodePort: block.port(0) })];
    const services = [service(ports, { clusterIp: block.serviceIp(1) })];
    const routes = [{ nodeName: name, nodeIp: '127.0.0.1', podCidr, zone: '' }];
    server.table({ version: 1, routes, services });
    const entries = Object.entries({
      http: { kind: 'frontend', port: 80, protocol: 'http' },
      binding: { kind: 'binding', frontend: 'http', port: 10_080 },
    });
    for (const message of sectionMessages(proxySection.name, { version: 1, entries: new Map(entries) }))
      server.send(message);
    server.synced();
    // The sandbox of another pod would start outside this namespace.
    await node.run(node.pod('idle', { command: untilTerminated() }, { hostNetwork: true }));
    await server.until(
      'the proxy runs',
      () => server.networkApplied === 1 && server.sectionsApplied.has(proxySection.name),
    );
    await settle();
    pacing[Symbol.dispose]();
  },
  async pass(seconds) {
    [wakeUps, children.length] = [0, 0];
    for (let passedMs = 0; passedMs < seconds * 1000; passedMs += stepMs) {
      await virtual.runFor(stepMs);
      await settle();
    }
    return { wakeUps, programs: children.map(({ spawnargs }) => spawnargs.join(' ')) };
  },
  async stop() {
    pacing = virtual.pace();
    await node?.[Symbol.asyncDispose]();
  },
} satisfies IdleCalls);
