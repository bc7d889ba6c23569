/** The value of `--name VALUE` or `--name=VALUE`. */
export function flagValue(flags: readonly string[], name: string): string | undefined {
  const at = flags.findIndex((flag) => flag === name || flag.startsWith(`${name}=`));
  const flag = flags[at];
  return flag === undefined || flag !== name ? flag?.slice(name.length + 1) : flags[at + 1];
}
