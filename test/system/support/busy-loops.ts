import { spawn } from 'node:child_process';

/** Each loop has a session of its own, because the kernel gives all loops of one session the weight of a single one. */
export function busyLoops(count: number): Disposable {
  const stack = new DisposableStack();
  for (let started = 0; started < count; started += 1) {
    // It also ends if the test is killed.
    const loop = spawn('sh', ['-c', `while [ -d /proc/${process.pid} ]; do :; done`], {
      detached: true,
      stdio: 'ignore',
    });
    stack.defer(() => void loop.kill('SIGKILL'));
  }
  return stack;
}
