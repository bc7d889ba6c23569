/** Agents and servers up to 0.3.0 name a node's missing directories only in the message of its condition. */
export function missingDirectoriesIn(message: string): { readonly names: readonly string[]; readonly omitted: number } {
  const names = [...message.matchAll(/ (\S+) \(claim /g)].map(([, name = '']) => name);
  return { names, omitted: Number(/\) and (\d+) more\./.exec(message)?.[1] ?? 0) };
}

/** Releases up to 0.3.0 report why a backup of a volume has failed only in its message. */
export function backupFailureIn(message: string): 'NoRepository' | 'TargetFull' | undefined {
  if (message.includes(' is full: ')) return 'TargetFull';
  return message.includes('there is no repository') ? 'NoRepository' : undefined;
}

/** Leaders up to 0.3.0 mark a cancelled Restore only with this message. */
export function isCancellationText(message: string | undefined): boolean {
  return message === 'no data was changed, because the restore was cancelled';
}
