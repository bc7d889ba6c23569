import { type Node, resources, unreachable } from '@berth/api';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { RecordEvent } from '../loops/event-recorder.ts';
import { groups } from '../pki/identity.ts';
import { reportedUsage } from '../usage/reported-usage.ts';
import type { AgentSession, SessionCall } from './agent-session.ts';
import { DriverReports } from './driver-reports.ts';
import { writeExpansion } from './expansion-reports.ts';
import { LocalVolumeReports } from './local-volume-reports.ts';
import type { NodeFeeds } from './node-feeds.ts';
import { NodeRegistration } from './node-registration.ts';
import type { PodStatusWriter, Reporter } from './pod-status-writer.ts';
import { ReportCheck } from './report-check.ts';

export interface AgentReportsOptions {
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly world: World;
  readonly log: Logger;
  readonly writer: PodStatusWriter;
  readonly feeds: NodeFeeds;
  readonly recordEvent: RecordEvent;
  onUsage(nodeName: string, usage: agentV1.NodeUsage): void;
}

/** The handlers for the reports of one session. */
interface SessionHandlers {
  readonly check: ReportCheck;
  readonly registration: NodeRegistration;
  readonly reporter: Reporter;
}

/** Processes the messages of agents. A message applies only to the node in the session's certificate. */
export class AgentReports {
  readonly #options: AgentReportsOptions;
  readonly #localVolumes: LocalVolumeReports;
  readonly #drivers: DriverReports;
  readonly #registrations = new WeakMap<AgentSession, NodeRegistration>();

  constructor(options: AgentReportsOptions) {
    this.#options = options;
    this.#localVolumes = new LocalVolumeReports(options);
    this.#drivers = new DriverReports(options);
  }

  /** Reads the stream until the session ends. */
  follow(call: SessionCall, session: AgentSession, node: Node): void {
    const { cache, log, recordEvent, registry, world } = this.#options;
    const { nodeName } = session;
    const check = new ReportCheck({ nodeName, cache, log, recordEvent });
    const context: WriteContext = {
      requester: { user: `system:node:${nodeName}`, groups: [groups.nodes, groups.authenticated] },
      cause: `node:${nodeName}`,
    };
    const signal = session.ended;
    const registration = new NodeRegistration({
      registry,
      cache,
      world,
      log,
      nodeName,
      context,
      node: check.node(node),
      observed: () => session.conditions.current,
      signal,
    });
    this.#registrations.set(session, registration);
    const reporter: Reporter = { nodeName, context, signal };
    call.on('data', ({ message }: agentV1.AgentMessage) => {
      if (signal.aborted) return;
      session.recordMessage(message);
      if (message !== undefined) this.#take(message, session, { check, registration, reporter });
    });
    // The agent has closed its side of the stream and is disconnecting.
    call.once('end', () => call.end());
    call.resume();
  }

  /** Called when the Node object changes, because the agent's fields may have to be written again. */
  nodeChanged(session: AgentSession): void {
    this.#registrations.get(session)?.wake();
  }

  #take(
    message: NonNullable<agentV1.AgentMessage['message']>,
    session: AgentSession,
    { check, registration, reporter }: SessionHandlers,
  ): void {
    switch (message.$case) {
      case 'heartbeat':
        if (message.value.wallMs !== undefined)
          session.conditions.noteClock(message.value.wallMs - this.#options.world.clock.wallMs());
        this.#options.feeds.progressed(session);
        return;
      case 'nodeStatus': {
        const status = check.nodeStatus(message.value.status);
        if (status !== undefined) registration.update(status, check.missingDirectories(message.value));
        return;
      }
      case 'podStatus':
        this.#takePodStatus(message.value, check, reporter);
        return;
      case 'event':
        this.#takeEvent(check.event(message.value), session.nodeName);
        return;
      case 'sectionApplied':
        this.#options.feeds.progressed(session);
        return;
      case 'sectionReport':
        this.#options.feeds.takeReport(session, message.value);
        return;
      case 'barrier':
        void this.#options.feeds.serveBarrier(session, message.value.revision);
        return;
      case 'usage': {
        const { cache, onUsage } = this.#options;
        onUsage(session.nodeName, reportedUsage(cache, session.nodeName, message.value));
        return;
      }
      case 'drivers':
        this.#drivers.write(reporter, message.value);
        return;
      case 'folder':
        this.#localVolumes.report(reporter, message.value);
        return;
      case 'expansion':
        void writeExpansion(this.#options, reporter, message.value);
        return;
      case 'hello':
        // Only the first message may be a hello; ignore any later one.
        return;
      default:
        unreachable(message);
    }
  }

  #takePodStatus(
    { namespace, name, uid, status: bytes, gone }: agentV1.PodStatus,
    check: ReportCheck,
    reporter: Reporter,
  ): void {
    const status = check.podStatus({ namespace, name, uid }, bytes);
    if (status === undefined && !gone) return;
    this.#options.writer.report(reporter, { namespace, name, uid, status, gone });
  }

  #takeEvent(event: agentV1.AgentEvent, nodeName: string): void {
    const { cache, recordEvent } = this.#options;
    const type = event.type === 'Warning' ? 'Warning' : 'Normal';
    const details = {
      type,
      reason: event.reason,
      message: event.message,
      component: 'berth-agent',
      host: nodeName,
    } as const;
    if (event.podName === '') {
      const uid = cache.of(resources.nodes).get(nodeName)?.metadata.uid ?? nodeName;
      recordEvent({ ...details, about: { kind: 'Node', apiVersion: 'v1', name: nodeName, uid } });
      return;
    }
    const pod = cache
      .of(resources.pods)
      .by('node', nodeName)
      .find(({ metadata }) => metadata.uid === event.podUid);
    if (pod === undefined) return;
    const { name, namespace, resourceVersion, uid } = pod.metadata;
    const about = { kind: 'Pod', apiVersion: 'v1', name, uid, resourceVersion };
    recordEvent({
      ...details,
      about: {
        ...about,
        ...(namespace === undefined ? {} : { namespace }),
        ...(event.fieldPath === '' ? {} : { fieldPath: event.fieldPath }),
      },
    });
  }
}
