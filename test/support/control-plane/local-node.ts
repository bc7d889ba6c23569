import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { duplexPair } from 'node:stream';
import { ApiError } from '@berth/api';
import { ChannelSocket, channel } from '@berth/wire';
import type { ExecStream, OpenStream, StreamRequest } from '../../../packages/control-plane/src/http/stream-port.ts';

const success = Buffer.from('{"metadata":{},"status":"Success"}');

/** A fake node that runs commands and opens connections on this machine. */
export class LocalNode {
  readonly asked: StreamRequest[] = [];
  /** The terminal sizes that clients have sent. */
  readonly sizes: string[] = [];
  /** Programs and connections that are open. */
  open = 0;
  /** If set, called instead of opening a stream. */
  reject: ((signal: AbortSignal) => Promise<never>) | undefined;
  /** Streams open only after this resolves, which simulates an agent that connects slowly. */
  connecting: Promise<void> | undefined;

  readonly openStream: OpenStream = async (_nodeName, request, signal) => {
    this.asked.push(request);
    if (this.reject !== undefined) return await this.reject(signal);
    if (request.kind === 'connect') await this.connecting;
    signal.throwIfAborted();
    const [near, far] = duplexPair();
    const agent = new ChannelSocket(far);
    signal.addEventListener('abort', () => near.destroy(), { once: true });
    near.once('close', () => far.destroy());
    this.open += 1;
    void agent.closed.then(() => {
      this.open -= 1;
    });
    if (request.kind === 'connect') await this.#connect(agent, request.port);
    else this.#run(agent, request.kind === 'exec' ? request : { command: ['cat'] });
    return new ChannelSocket(near);
  };

  #run(agent: ChannelSocket, { command: [program = '', ...args] }: Pick<ExecStream, 'command'>): void {
    const child = spawn(program, args);
    const outputs = [
      [channel.output, child.stdout],
      [channel.errorOutput, child.stderr],
    ] as const;
    const said = outputs.map(async ([number, output]) => {
      for await (const bytes of output) await agent.send(number, bytes as Buffer);
    });
    void agent.closed.then(() => child.kill('SIGKILL'));
    void (async () => {
      for await (const { channel: number, bytes } of agent.messages) {
        if (number === channel.input && !child.stdin.write(bytes)) await once(child.stdin, 'drain');
        if (number === channel.closed && bytes[0] === channel.input) child.stdin.end();
        if (number === channel.size) this.sizes.push(bytes.toString().trim());
      }
    })().catch(() => undefined);
    child.once('exit', async (code) => {
      await Promise.all(said);
      const status = {
        status: 'Failure',
        message: `command terminated with non-zero exit code: exit status ${code}`,
        reason: 'NonZeroExitCode',
        details: { causes: [{ reason: 'ExitCode', message: String(code) }] },
      };
      void agent.send(channel.status, code === 0 ? success : Buffer.from(JSON.stringify(status)));
      agent.end();
    });
  }

  async #connect(agent: ChannelSocket, port: number): Promise<void> {
    const target = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    await once(target, 'connect').catch((error: Error) => {
      agent.destroy();
      throw new ApiError('ServiceUnavailable', `cannot connect to port ${port} in the pod: ${error.message}`);
    });
    void agent.closed.then(() => target.destroy());
    void (async () => {
      for await (const { channel: number, bytes } of agent.messages) {
        if (number === channel.input && !target.write(bytes)) await once(target, 'drain');
        if (number === channel.closed) target.end();
      }
    })().catch(() => undefined);
    void (async () => {
      for await (const bytes of target) await agent.send(channel.output, bytes as Buffer);
      void agent.send(channel.closed, Buffer.from([channel.output]));
      void agent.send(channel.status, success);
      agent.end();
    })().catch(() => agent.destroy());
  }
}
