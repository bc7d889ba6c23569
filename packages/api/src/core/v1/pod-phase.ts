/** Whether a pod in this phase has ended: its containers are over, none will start again, and the phase stays. */
export function isFinalPhase(phase: string | undefined): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}
