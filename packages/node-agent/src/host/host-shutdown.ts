import { ProcessError, runProcess } from '@berth/world';

/** If systemd does not answer in this time, the pods are left running. */
const answerTimeoutMs = 5_000;

/**
 * Whether the signal that stops the agent belongs to a shutdown of the host. systemd sends SIGTERM for a restart of the
 * service too, so it is asked. Other init systems can send SIGPWR.
 */
export async function isHostShutdown(signal: NodeJS.Signals, systemctl = 'systemctl'): Promise<boolean> {
  if (signal !== 'SIGTERM') return signal === 'SIGPWR';
  // The exit code is not 0 for any state but "running".
  const state = await runProcess(systemctl, ['is-system-running'], { timeoutMs: answerTimeoutMs }).catch(
    (error: unknown) => (error instanceof ProcessError ? error.stdout : ''),
  );
  return state.trim() === 'stopping';
}
