/** What a user has entered on the page Deploy, besides the text. */
export interface DeployFields {
  /** `text` is the file as it was when the user entered the name. */
  readonly stack?: { readonly name: string; readonly text: string } | undefined;
  /** Empty for the usual one. */
  readonly namespace: string;
  readonly variables: ReadonlyMap<string, string>;
}

export const noFields: DeployFields = { namespace: '', variables: new Map() };

/** An entered name precedes that of the file, as in the command, but not that of another file which is pasted later. */
export function chosenStack(
  text: string,
  entered: DeployFields['stack'],
  nameIn: (text: string) => string | undefined,
): { readonly name: string; readonly fault?: string } {
  const own = nameIn(text);
  const name = entered?.name.trim() ?? own ?? '';
  if (name === '') return { name, fault: 'enter a stack name' };
  if (entered === undefined || own === undefined || own === name || own === nameIn(entered.text)) return { name };
  return {
    name,
    fault: `this file has the name ${own}, but the stack name ${name} was entered for another file; enter the stack name again`,
  };
}
