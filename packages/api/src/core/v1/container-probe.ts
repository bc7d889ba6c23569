import { required } from '../../schema/field.ts';
import { embedded, int32, int64, intOrString, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkProbe } from './probe-validation.ts';

export interface ExecAction {
  readonly command?: readonly string[];
}

export const execAction: Message<ExecAction> = message({
  name: 'core.v1.ExecAction',
  description: 'Runs a command in the container. Exit code 0 means success.',
  fields: {
    command: texts(1, 'The command and its arguments. It is not run in a shell.', atomicList),
  },
});

export interface HTTPHeader {
  readonly name: string;
  readonly value: string;
}

const httpHeader: Message<HTTPHeader> = message({
  name: 'core.v1.HTTPHeader',
  description: 'An HTTP request header.',
  fields: {
    name: required(text(1, "The header's name.")),
    value: required(text(2, "The header's value.", { mayBeEmpty: true })),
  },
});

export interface HTTPGetAction {
  readonly path?: string;
  readonly port: number | string;
  readonly host?: string;
  readonly scheme?: string;
  readonly httpHeaders?: readonly HTTPHeader[];
}

export const httpGetAction: Message<HTTPGetAction> = message({
  name: 'core.v1.HTTPGetAction',
  description: 'Sends an HTTP GET request. A status code from 200 to 399 means success.',
  fields: {
    path: text(1, 'Path of the request.', { default: '/' }),
    port: required(intOrString(2, "Number or name of the container's port.")),
    host: text(3, 'The host to connect to. Defaults to the pod IP.'),
    scheme: text(4, 'HTTP or HTTPS. Certificates are not verified.', {
      default: 'HTTP',
      values: ['HTTP', 'HTTPS'],
    }),
    httpHeaders: list(5, 'Headers to send.', httpHeader, atomicList),
  },
});

export interface TCPSocketAction {
  readonly port: number | string;
  readonly host?: string;
}

export const tcpSocketAction: Message<TCPSocketAction> = message({
  name: 'core.v1.TCPSocketAction',
  description: 'Opens a TCP connection. An established connection means success.',
  fields: {
    port: required(intOrString(1, "Number or name of the container's port.")),
    host: text(2, 'The host to connect to. Defaults to the pod IP.'),
  },
});

export interface GRPCAction {
  readonly port: number;
  readonly service?: string;
}

const grpcAction: Message<GRPCAction> = message({
  name: 'core.v1.GRPCAction',
  description: 'Calls the gRPC health checking service.',
  fields: {
    port: required(int32(1, 'The port number.', { min: 1, max: 65535 })),
    service: text(2, 'The service to check. Empty checks the whole server.', { keepZero: true, default: '' }),
  },
});

export interface ProbeHandler {
  readonly exec?: ExecAction;
  readonly httpGet?: HTTPGetAction;
  readonly tcpSocket?: TCPSocketAction;
  readonly grpc?: GRPCAction;
}

const probeHandler: Message<ProbeHandler> = message({
  name: 'core.v1.ProbeHandler',
  description: 'The action of a probe. Exactly one field must be set.',
  fields: {
    exec: nested(1, 'Runs a command in the container.', execAction),
    httpGet: nested(2, 'Sends an HTTP GET request.', httpGetAction),
    tcpSocket: nested(3, 'Opens a TCP connection.', tcpSocketAction),
    grpc: nested(4, 'Calls the gRPC health checking service.', grpcAction),
  },
});

export interface Probe extends ProbeHandler {
  readonly initialDelaySeconds?: number;
  readonly timeoutSeconds?: number;
  readonly periodSeconds?: number;
  readonly successThreshold?: number;
  readonly failureThreshold?: number;
  readonly terminationGracePeriodSeconds?: Int64;
}

export const probe: Message<Probe> = message({
  name: 'core.v1.Probe',
  description: 'A health check that the node runs periodically against a container.',
  fields: {
    ...embedded(1, probeHandler),
    initialDelaySeconds: int32(2, 'Seconds after the container starts before the first check.', { min: 0 }),
    timeoutSeconds: int32(3, 'Seconds after which a check times out.', { default: 1, min: 0 }),
    periodSeconds: int32(4, 'Seconds between checks.', { default: 10, min: 0 }),
    successThreshold: int32(
      5,
      'Consecutive successes needed to pass after a failure. Must be 1 for liveness and startup probes.',
      { default: 1, min: 0 },
    ),
    failureThreshold: int32(6, 'Consecutive failures after which the probe fails.', { default: 3, min: 0 }),
    terminationGracePeriodSeconds: int64(
      7,
      "The grace period when this probe stops the container. Defaults to the pod's.",
      {
        keepZero: true,
      },
    ),
  },
  check: checkProbe,
});
