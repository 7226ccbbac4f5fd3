/**
 * Lets a `Stop` hook send the agent back to work. Structured output would end the session, even if the hook blocks.
 * Source: https://code.claude.com/docs/en/hooks#stop
 */

import * as z from 'zod';
import { ifBadInput } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import { endingOf } from '../../results/agent-result.ts';
import type { EarlierMessages } from '../../results/earlier-messages.ts';
import type { ClientCall, ClientEnd } from '../client.ts';
import { MAX_HOOK_CHARS } from '../outcome.ts';
import { table } from '../settings-files.ts';
import { hasStopHook } from './agent-hooks.ts';
import { configuredHooks, readRemoteSettings } from './plugins.ts';
import { hasPolicyStore } from './policy-store.ts';
import { readSettingsLayers } from './settings.ts';

/** The text with which a `Stop` hook answers the agent's last message. */
export interface StopFeedback {
  readonly text: string;
  /** Whether the client has reported the answer as a block. Otherwise only the hook's output is known. */
  readonly isBlocking: boolean;
}

const text = z.string().trim().catch('');
const response = z.object({
  hook_event: z.literal('Stop'),
  exit_code: z.number().catch(0),
  stdout: text,
  stderr: text,
});
const blocking = z.object({ decision: z.literal('block'), reason: text });
const context = z.object({ hookSpecificOutput: z.object({ additionalContext: text }) });

/**
 * Reads the client's event `hook_response`; undefined unless a `Stop` hook may want the agent back. The event does not
 * show whether the client counts the answer.
 */
export function readStopFeedback(event: object): StopFeedback | undefined {
  const { data: hook } = response.safeParse(event);
  const output = parseJson(hook?.stdout ?? '');
  const reason = hook?.exit_code === 2 ? hook.stderr : blocking.safeParse(output).data?.reason;
  const answer = reason ?? (context.safeParse(output).data?.hookSpecificOutput.additionalContext || undefined);
  return answer === undefined ? undefined : { text: answer, isBlocking: false };
}

/**
 * Whether this call has a `Stop` hook, or managed settings that may hide one. For a consultation only the agent file
 * counts, because the hooks of settings and plugins ask for a coder's work. `withStopFeedback` cannot replace this
 * search: after structured output, the client does not report the answer of a hook of the type `prompt`.
 */
export async function mayHaveStopHook({
  environment,
  execution: { agent, consultation, cwd, userDirectory = cwd },
}: Pick<ClientCall, 'environment' | 'execution'>): Promise<boolean> {
  if (hasStopHook(agent)) return true;
  if (consultation !== undefined) return false;
  // A file that cannot be read is reported when the command is built.
  const layers = (await readSettingsLayers(cwd, environment).catch(ifBadInput)) ?? [];
  const settings = [...layers.map(({ content }) => content), await readRemoteSettings(environment)];
  // A policy helper is a program that computes managed settings when the client starts.
  if ((await hasPolicyStore()) || settings.some((one) => one.policyHelper ?? one.policyHelpers)) return true;
  const hooks = await configuredHooks(layers, userDirectory, environment);
  return hooks.some((events) => [table.parse(events).Stop ?? []].flat().length > 0);
}

/**
 * Applies the `feedback` that the agent has not answered. After structured output the client reports no blocks, so it
 * is returned for a further call, in which the client decides. Otherwise a block means that the client has overruled a
 * hook that keeps blocking, and the task is parked.
 */
export function withStopFeedback(
  end: ClientEnd,
  feedback: readonly StopFeedback[],
  messages: EarlierMessages,
): ClientEnd {
  if (end.kind !== 'done' || feedback.length === 0) return end;
  const answer = { ...end, text: end.answer, hasSchema: true };
  if (isStop(endingOf(answer, {}).result)) return end;
  if (end.structured !== undefined) return { ...end, hookFeedback: feedback.map((one) => one.text).join('\n\n') };
  const block = feedback.find(({ isBlocking }) => isBlocking);
  if (block === undefined) return end;
  const { result } = endingOf({ ...answer, earlier: messages.before(answer) }, {});
  // An earlier question or block becomes the final result, because asking the agent again would meet the same hook.
  if (result && isStop(result)) return { ...end, structured: { status: result.status, reason: result.summary } };
  // The client puts the hook's command first, which may leave no room for its message.
  const said = feedback.find((one) => one.text !== '' && block.text.includes(one.text))?.text ?? '';
  const reason = `a Stop hook does not let the agent finish (${clip(oneLine(said), MAX_HOOK_CHARS)}); fix what it reports or change the hook, then retry the task`;
  return { kind: 'failed', reason, code: 'PERMISSION_DENIED', next: 'park' };
}
