import type { RunRecord } from './run-record.ts';

/** `prompt` followed by the attachments of the task's run, which the log stores only once. */
export function withRunAttachments<Absent extends null | undefined = never>(
  prompt: string | Absent,
  { runId }: { readonly runId?: string },
  runs: ReadonlyMap<string, RunRecord>,
): string | Absent {
  const attachments = runId === undefined ? undefined : runs.get(runId)?.plan.attachments;
  return prompt == null || attachments === undefined ? prompt : `${prompt}\n\n${attachments}`;
}
