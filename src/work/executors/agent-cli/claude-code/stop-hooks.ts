/**
 * Lets a `Stop` hook send the agent back to work. Structured output would end the session, even if the hook blocks.
 * Source: https://code.claude.com/docs/en/hooks#stop
 */
import { ifBadInput } from '#base/errors/errors.ts';
import { AND_RESTART } from '#base/errors/reasons.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import { endingOf } from '../../results/agent-result.ts';
import type { ClientCall, ClientEnd } from '../client.ts';
import { MAX_HOOK_CHARS } from '../outcome.ts';
import { table } from '../settings-files.ts';
import { hasStopHook } from './agent-hooks.ts';
import { pluginHooks } from './plugins.ts';
import { readSettingsLayers } from './settings.ts';

/** Whether a hook may send the agent back. Those of the settings and plugins ask for work that only a coder can do. */
export async function maySendBack({
  environment,
  execution: { agent, consultation, cwd, userDirectory = cwd },
}: Pick<ClientCall, 'environment' | 'execution'>): Promise<boolean> {
  if (hasStopHook(agent)) return true;
  if (consultation !== undefined) return false;
  // A file that cannot be read is reported when the command is built.
  const layers = (await readSettingsLayers(cwd, environment).catch(ifBadInput)) ?? [];
  const hooks = [...layers.map(({ content }) => content.hooks), ...(await pluginHooks(userDirectory, environment))];
  return hooks.some((events) => [table.parse(events).Stop ?? []].flat().length > 0);
}

/**
 * Parks a task that ends although its hook has an `objection`. The client overrules a hook that keeps blocking, and
 * may have one from a source that `maySendBack` cannot read.
 */
export function withObjection(end: ClientEnd, objection: string | undefined): ClientEnd {
  if (end.kind !== 'done' || objection === undefined) return end;
  if (isStop(endingOf({ ...end, text: end.answer }, {}).result)) return end;
  const remedy =
    end.structured === undefined
      ? 'fix what it reports or change the hook'
      : `to let the agent hear it, set RAFT_MANAGER_STRUCTURED_OUTPUT=off ${AND_RESTART}`;
  const reason = `a Stop hook does not let the agent finish (${clip(oneLine(objection), MAX_HOOK_CHARS)}); ${remedy}, then retry the task`;
  return { kind: 'failed', reason, code: 'PERMISSION_DENIED', next: 'park' };
}
