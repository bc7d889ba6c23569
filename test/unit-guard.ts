// The setup file of the project `unit`. It fails every test that starts a process or uses a socket.
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { afterAll, afterEach } from 'vitest';

const violations: Error[] = [];

function forbid(owner: object, methods: readonly string[], action: string): void {
  const refuse = (): never => {
    const error = new Error(
      `A unit test must not ${action}. Rename the file to *.integration.test.ts to make it an integration test.`,
    );
    violations.push(error);
    throw error;
  };
  for (const method of methods) Object.assign(owner, { [method]: refuse });
}

/** Fails the test even if the code under test has caught the error. */
function reportViolations(): void {
  const [first] = violations.splice(0);
  if (first !== undefined) throw first;
}

forbid(childProcess.ChildProcess.prototype, ['spawn'], 'start a process');
forbid(childProcess, ['spawnSync', 'execSync', 'execFileSync'], 'start a process');
forbid(net.Server.prototype, ['listen'], 'listen on a socket');
forbid(net.Socket.prototype, ['connect'], 'open a connection');
forbid(dgram.Socket.prototype, ['bind'], 'use a UDP socket');
syncBuiltinESMExports();

afterEach(reportViolations);
afterAll(reportViolations);
