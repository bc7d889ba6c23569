// What Linux can pass to a program. No message has a value.

/** `MAX_ARG_STRLEN` with pages of 4 KiB, for one argument or one `NAME=value`, without the NUL at its end. */
const stringBytesMax = 128 * 1024 - 1;
/** A quarter of the default stack, for all variables together, each with its NUL and a pointer. */
const environmentBytesMax = 2 * 2 ** 20;

const bytesOf = (text: string): number => new TextEncoder().encode(text).length;

/** Why no process can receive this variable, if that is so. */
export function variableFault(name: string, value: string): string | undefined {
  return nulFault(`the value of ${name}`, value) ?? sizeFault(name, value);
}

export function sizeFault(name: string, value: string): string | undefined {
  const [bytes, limit] = [bytesOf(value), stringBytesMax - bytesOf(`${name}=`)];
  if (bytes <= limit) return undefined;
  return `the value of ${name} has ${bytes} bytes, but a process can receive at most ${limit}; put it into a secret or config`;
}

export function argumentFault(argument: string): string | undefined {
  const bytes = bytesOf(argument);
  if (bytes <= stringBytesMax) return nulFault('an argument', argument);
  return `an argument has ${bytes} bytes, but a process can receive at most ${stringBytesMax}; put it into a secret or config`;
}

export function environmentFault(variables: ReadonlyMap<string, string>): string | undefined {
  const bytes = variables.entries().reduce((sum, [name, value]) => sum + bytesOf(`${name}=${value}`) + 9, 0);
  if (bytes <= environmentBytesMax) return undefined;
  return `the variables have ${bytes} bytes together, but a process can receive at most ${environmentBytesMax}; put large values into secrets or configs`;
}

function nulFault(subject: string, text: string): string | undefined {
  if (!text.includes('\0')) return undefined;
  return `${subject} has a NUL character, which no process can receive; encode binary data with base64`;
}
