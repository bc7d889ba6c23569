// Which stack a pasted Compose file is, where it goes, and with which stored settings.
import { type Problem, problemText } from '@berth/compose';
import {
  type CurrentSettings,
  checkStackName,
  convertSingleFile,
  projectNameOf,
  type SingleFile,
  stackNamespace,
  storedSettings,
} from '@berth/stack';
import { messageOf } from '../cluster/api-request.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { whoAmI } from '../cluster/session.ts';
import { isUnanswered } from '../cluster/write-result.ts';
import { chosenStack, type DeployFields } from '../model/deploy-input.ts';
import { problemOf, type TextProblem } from '../model/text-problem.ts';

export interface StackInput extends DeployFields {
  readonly text: string;
}

export interface StackPlace {
  readonly namespace: string;
  readonly stored: CurrentSettings | undefined;
}

export type FindPlace = (stack: string, named: string) => Promise<StackPlace>;

export interface StackSource {
  readonly file: SingleFile;
  /** Undefined if the name has a fault, or the settings cannot be read. */
  readonly place: StackPlace | undefined;
  readonly problems: readonly TextProblem[];
  readonly variableNames: readonly string[];
}

/** The namespace that the page shows has no part in this. A user's only namespace stands for that of the command's context. */
export const findPlace: FindPlace = async (stack, named) => {
  const client = jsonClient();
  const [own, ...others] = named === '' ? ((await whoAmI())?.namespaces ?? []) : [];
  const ownNamespace = () => (others.length === 0 ? own : undefined);
  const namespace = named || (await stackNamespace(client, stack, { ownNamespace, isFatal: isUnanswered }));
  const stored = await storedSettings({ client, namespace, stack }).catch((cause: unknown) => {
    throw new Error(
      `the stored settings of ${stack} in the namespace ${namespace} cannot be read: ${messageOf(cause)}`,
      { cause },
    );
  });
  return { namespace, stored };
};

/** Converts the file with the settings of its stack. */
export async function readSource(input: StackInput, find: FindPlace): Promise<StackSource> {
  const variables = new Map([...input.variables].filter(([, value]) => value !== ''));
  const { name: stack, fault = nameFault(stack) } = chosenStack(input.text, input.stack, (text) =>
    projectNameOf({ text, variables }),
  );
  const found = fault === undefined ? await find(stack, input.namespace.trim()).catch(messageOf) : fault;
  const place = typeof found === 'string' ? undefined : found;
  const file = {
    text: input.text,
    variables,
    stack,
    namespace: place?.namespace ?? '',
    settings: place?.stored?.settings,
  };
  // A valid name lets the rest of the file be checked.
  const converted = convertSingleFile(place ? file : { ...file, stack: 'stack', namespace: 'stack' });
  const problems: readonly TextProblem[] = [
    ...(typeof found === 'string' ? [{ severity: 'error', message: found } as const] : []),
    ...problemsOf(converted),
  ];
  return { file, place, problems, variableNames: converted.variableNames };
}

function nameFault(name: string): string | undefined {
  try {
    checkStackName(name);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

export function problemsOf({
  errors,
  warnings,
}: Readonly<Record<'errors' | 'warnings', readonly Problem[]>>): readonly TextProblem[] {
  return [
    ...errors.map((each) => problemOf('error', problemText(each))),
    ...warnings.map((each) => problemOf('warning', problemText(each))),
  ];
}
