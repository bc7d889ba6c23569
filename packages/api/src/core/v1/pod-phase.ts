/** Whether the phase is terminal: the containers have stopped and will not restart, and the phase cannot change. */
export function isFinalPhase(phase: string | undefined): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}
