import { buildVersionAnnotation, type NodeTask, nodeTasksSection } from '@berth/api';
import { ownBuild } from '@berth/upgrade';
import { realWorld } from '@berth/world';
import { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { TaskRunner } from '../../node-agent/src/concurrency/task-runner.ts';
import type { KnownServer, NodeIdentity } from '../../node-agent/src/identity/node-identity.ts';
import { type ResticTaskOptions, withResticTasks } from '../../node-agent/src/node-restic-tasks.ts';

const { name } = nodeTasksSection;

/** A scripted agent with the real task runner. As in an agent, its tasks outlast its sessions. */
export class TaskAgent implements AsyncDisposable {
  readonly identity: NodeIdentity;
  readonly #server: KnownServer;
  readonly #runner: TaskRunner<NodeTask>;
  readonly #tasks = new Map<string, NodeTask>();
  /** Unlike a wait, a timer outlasts the test in which it began. */
  readonly #following = realWorld.timers.every(5, () => this.#follow());
  #session: ScriptedAgent | undefined;
  #read = 0;

  constructor(identity: NodeIdentity, server: KnownServer, volumeTasks: ResticTaskOptions['volumeTasks']) {
    this.identity = identity;
    this.#server = server;
    this.#runner = new TaskRunner(
      withResticTasks(
        { identity: () => identity, servers: () => [server], volumeTasks },
        {
          run: ({ kind }) => Promise.reject(new Error(`the scripted agent has no task ${kind}`)),
          resourceOf: ({ directory }) => directory,
          report: (all) => this.#session?.send({ $case: 'sectionReport', value: { name, json: JSON.stringify(all) } }),
          timers: realWorld.timers,
        },
      ),
    );
  }

  async connect(): Promise<void> {
    const { nodeName } = this.identity;
    const annotations = { [buildVersionAnnotation]: ownBuild().version };
    const metadata = { labels: { 'kubernetes.io/hostname': nodeName }, annotations };
    this.#session?.[Symbol.dispose]();
    this.#session = new ScriptedAgent(this.#server.gatewayAddress, nodeName, this.identity);
    this.#read = 0;
    this.#session.hello({ features: { sections: [name] } }, { metadata });
    this.#session.keepAlive();
    await this.#session.next('section');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of [this.#following, this.#runner, this.#session]) part?.[Symbol.dispose]();
    await this.#runner.idle();
  }

  #follow(): void {
    for (const { $case, value } of this.#session?.received.slice(this.#read) ?? []) {
      this.#read += 1;
      if ($case !== 'section') continue;
      if (value.complete) this.#tasks.clear();
      for (const key of value.removedKeys) this.#tasks.delete(key);
      for (const { json, key } of value.entries) this.#tasks.set(key, JSON.parse(json));
      this.#runner.assign(this.#tasks);
      this.#session?.send({ $case: 'sectionApplied', value: { name, version: value.version } });
    }
  }
}
