import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { plain } from '#base/shell/plain-text.ts';
import type { Extent } from '#integrations/init/desired-state.ts';
import type { Change } from '#integrations/init/plan.ts';
import type { InitResult } from '#integrations/init/setup.ts';

/** The output of `init --json`. */
export function initJson(
  { changes, kept, remains, top, warnings }: InitResult,
  { dryRun }: { readonly dryRun: boolean },
): unknown {
  const files = changes.map((change) => ({ path: change.path, action: actionOf(change) }));
  return { root: top, dryRun, changes: files, kept, warnings, remains };
}

/** The changes as a unified diff. */
export function diffOf({ changes }: InitResult): string {
  const patches = changes.map(({ path, before, after }) => {
    const from = before === undefined ? '/dev/null' : `a/${path}`;
    const to = after === undefined ? '/dev/null' : `b/${path}`;
    const options = { headerOptions: FILE_HEADERS_ONLY };
    return createTwoFilesPatch(from, to, before ?? '', after ?? '', undefined, undefined, options);
  });
  return patches.join('');
}

/** What a dry run would leave unchanged, and why. */
export function keptLines({ kept }: InitResult): readonly string[] {
  return kept.map(({ path, why }) => `kept ${path}: ${why}`);
}

/** One line for each file that was changed or kept. */
export function outcomeLines({ changes, kept }: InitResult): readonly string[] {
  return [
    ...changes.map((change) => labelled(actionOf(change), change.path)),
    ...kept.map(({ path, why }) => labelled('kept', `${path}: ${why}`)),
  ];
}

export function warningLines({ warnings }: InitResult): readonly string[] {
  return warnings.map((warning) => labelled('warning', warning));
}

/** What undo does not remove, each with the command that does. */
export function remainsLines({ remains }: InitResult): readonly string[] {
  if (remains.length === 0) return [];
  const lines = remains.flatMap(({ remove, what }) => [`  ${plain(what)}`, `    ${plain(remove)}`]);
  return ['', 'These remain. To remove them, run the commands in this order:', ...lines];
}

/** `command`: how the user invokes this program. */
export function nextSteps(command: string, extent: Extent): readonly string[] {
  return [
    '',
    'Next: restart Claude Code in this directory, approve the MCP server "raft-manager", and ask for the swarm status.',
    `The swarm starts with the first session, or with "${command} up". The hooks of the installed agents are already`,
    `trusted; to trust those of your own agents, run "${command} trust FILE".`,
    ...(extent === 'all' ? [] : [`To add the four specialist agents and all tools, run "${command} init --all".`]),
  ];
}

function labelled(label: string, text: string): string {
  return `${label.padEnd(8)} ${text}`;
}

function actionOf({ before, after }: Change): 'created' | 'changed' | 'removed' {
  if (before === undefined) return 'created';
  return after === undefined ? 'removed' : 'changed';
}
