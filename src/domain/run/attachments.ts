import type { RunRecord } from './run-record.ts';

/** `prompt` followed by the attachments of the task's run, which the log stores only once. */
export function withRunAttachments<Prompt extends string | null | undefined>(
  prompt: Prompt,
  { runId }: { readonly runId?: string },
  runs: ReadonlyMap<string, RunRecord>,
): Prompt | string {
  const attachments = runId === undefined ? undefined : runs.get(runId)?.plan.attachments;
  return prompt == null || attachments === undefined ? prompt : `${prompt}\n\n${attachments}`;
}
