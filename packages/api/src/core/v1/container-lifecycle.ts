import { required } from '../../schema/field.ts';
import { int64, nested, text } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { signalName } from '../../schema/text-formats.ts';
import {
  type ExecAction,
  execAction,
  type HTTPGetAction,
  httpGetAction,
  type TCPSocketAction,
  tcpSocketAction,
} from './container-probe.ts';
import { checkLifecycle } from './probe-validation.ts';

export interface SleepAction {
  readonly seconds: Int64;
}

const sleepAction: Message<SleepAction> = message({
  name: 'core.v1.SleepAction',
  description: 'Pauses for a fixed time.',
  fields: {
    seconds: required(int64(1, 'The duration in seconds. Must not exceed the grace period of the pod.')),
  },
});

export interface LifecycleHandler {
  readonly exec?: ExecAction;
  readonly httpGet?: HTTPGetAction;
  readonly tcpSocket?: TCPSocketAction;
  readonly sleep?: SleepAction;
}

const lifecycleHandler: Message<LifecycleHandler> = message({
  name: 'core.v1.LifecycleHandler',
  description: 'The action of a lifecycle hook. Exactly one field must be set.',
  fields: {
    exec: nested(1, 'Runs a command in the container.', execAction),
    httpGet: nested(2, 'Sends an HTTP GET request.', httpGetAction),
    tcpSocket: nested(3, 'Opens a TCP connection.', tcpSocketAction),
    sleep: nested(4, 'Pauses for a fixed time.', sleepAction),
  },
});

export interface Lifecycle {
  readonly postStart?: LifecycleHandler;
  readonly preStop?: LifecycleHandler;
  readonly stopSignal?: string;
}

export const lifecycle: Message<Lifecycle> = message({
  name: 'core.v1.Lifecycle',
  description: 'Hooks that run after a container starts and before it is stopped.',
  fields: {
    postStart: nested(
      1,
      'Runs after the container starts, in parallel with its entrypoint. If it fails, the container is killed.',
      lifecycleHandler,
    ),
    preStop: nested(
      2,
      'Runs before the stop signal is sent. Its duration counts toward the grace period.',
      lifecycleHandler,
    ),
    stopSignal: text(3, 'The signal that stops the container.', {
      keepZero: true,
      format: signalName,
    }),
  },
  check: checkLifecycle,
});
