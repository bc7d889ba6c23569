import { createSocket } from 'node:dgram';
import { writeSync } from 'node:fs';
import { connect } from 'node:net';
import type { AttemptOutcome } from '@berth/api/network-policy';

/**
 * A helper process, because only a whole process can enter a pod's network namespace. It tries one connection and
 * prints the outcome. Arguments: protocol, address, port.
 */
const [protocol, host = '', port] = process.argv.slice(2);
const timeoutMs = 3000;

function finish(outcome: AttemptOutcome): never {
  writeSync(1, outcome);
  process.exit();
}

const onError = ({ code }: NodeJS.ErrnoException) => finish(code === 'ECONNREFUSED' ? 'refused' : 'unreachable');

setTimeout(() => finish('timeout'), timeoutMs);
if (protocol === 'TCP') connect({ host, port: Number(port) }, () => finish('connected')).on('error', onError);
else {
  const socket = createSocket('udp4', () => finish('answered')).on('error', onError);
  socket.on('connect', () => socket.send('\n')).connect(Number(port), host);
}
