/**
 * Thrown when a condition is violated that no sequence of events may break, however peers and disks misbehave. The
 * process must exit, because the state can no longer be trusted.
 */
export class BrokenInvariant extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'BrokenInvariant';
  }
}

export function assertInvariant(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new BrokenInvariant(message());
}
