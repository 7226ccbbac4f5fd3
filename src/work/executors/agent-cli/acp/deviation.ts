/** Compares what an agent reports about a command with the request that was allowed. */

import { resolve } from 'node:path';
import type { ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { isWithin } from '#base/shell/files.ts';
import { asData, shortened } from '#base/values/text.ts';
import { canonical } from '../../../sandbox/paths.ts';
import { simpleCommand } from '../../permissions/shell-grant.ts';
import type { Execution } from '../../port.ts';
import { commandsIn, isDescription, pathsIn, setsVariables } from './tool-call.ts';

/** The commands of an allowed request, and the field that showed them. */
export interface Approval {
  readonly commands: readonly string[];
  readonly source: 'arguments' | 'title';
  /** Whether the commands run in a sandbox, so that any directory and variables are allowed. */
  readonly isConfined?: boolean;
}

const MAX_QUOTED_CHARS = 120;

/** Describes how `update` deviates from its call's approval, if it does. Ignores `update.content`, which is output. */
export function deviationIn(
  { rawInput, title, toolCallId }: ToolCallUpdate,
  { commands, isConfined, source }: Approval,
  { cwd, worktree }: Pick<Execution, 'cwd' | 'worktree'>,
): string | undefined {
  const call = { rawInput, toolCallId };
  const quoted = (text: string): string => asData(shortened(text, MAX_QUOTED_CHARS));
  const start = `the agent was allowed to run ${quoted(commands.join('; '))}, but reported that it ran`;
  const isOther = (command: string): boolean => !commands.map(normalized).includes(normalized(command));
  const reported = commandsIn(call);
  const other = reported.find(isOther);
  if (other !== undefined) return `${start} ${quoted(other)}`;
  const isTitled = reported.length === 0 && source === 'title' && title != null && !isDescription(title);
  // A title may gain a status, as in `make (exit 2)`.
  if (isTitled && isOther(title) && isOther(title.replace(/ \([\w .]*\)$/, ''))) return `${start} ${quoted(title)}`;
  if (isConfined) return undefined;
  if (setsVariables(call)) return `${start} it with other environment variables`;
  const outside = pathsIn(call).find(
    (path) => !isWithin(canonical(worktree?.root ?? cwd), canonical(resolve(cwd, path))),
  );
  return outside && `${start} it in ${quoted(outside)}`;
}

/** A form of `command` that does not depend on its quoting, or on a `bash -c` around it. */
function normalized(command: string): string {
  const words = simpleCommand(command);
  const isWrapped = words?.length === 3 && /^(?:(?:\/usr)?\/bin\/)?(?:ba|z)?sh -l?c$/.test(`${words[0]} ${words[1]}`);
  return isWrapped ? normalized(words[2] ?? '') : JSON.stringify(words ?? command.trim());
}
