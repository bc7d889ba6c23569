/** An agent's transactions begin by adding this table and end by deleting it, so it exists only in the events. */
const marker = 'table ip berth_agent';

const tableChange = /^(?:add|create|insert|replace|delete) \w+ (ip6?|bridge) (berth-[^\s{]+)/;

/** Lets the agents on this machine recognize the transaction as one of theirs. */
export function markedTransaction(commands: readonly string[]): readonly string[] {
  return [`add ${marker}`, ...commands, `delete ${marker}`];
}

/**
 * Returns a reader for the lines of one `nft monitor`. It reports each of Berth's tables that another program changes,
 * for example with a flush or by loading a saved copy, which a list of the tables would not show.
 */
export function foreignChangeReader(onChange: (family: string, table: string) => void): (line: string) => void {
  let isOwn = false;
  return (line) => {
    if (line.startsWith(`add ${marker}`)) isOwn = true;
    // Every transaction ends with its generation, also if the marker's deletion was among lost events.
    else if (line.startsWith(`delete ${marker}`) || line.startsWith('# new generation')) isOwn = false;
    const [, family, table] = (isOwn ? null : tableChange.exec(line)) ?? [];
    if (family !== undefined && table !== undefined) onChange(family, table);
  };
}
