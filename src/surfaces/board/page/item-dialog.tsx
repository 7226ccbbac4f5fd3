/** The diff of an item of a backlog. */
import type { JSX } from 'preact';
import type { ReportRow } from '#views/report-row.ts';
import type { ReviewedChanges } from '../task-wire.ts';
import { Files } from './changes.tsx';
import { diffPath } from './file-lines.tsx';
import { visible } from './format.ts';
import { CloseButton, DialogError, Modal } from './modal.tsx';
import { useFetch } from './requests.ts';

export function ItemDialog({ item: { commits, label, text } }: { item: ReportRow }): JSX.Element {
  return (
    <Modal name={visible(`${label}: ${text}`)}>
      {commits?.list.map(({ commit, task }) => (
        <CommitDiff key={commit} taskId={task} part={{ run: commits.run, commit }} />
      ))}
      <CloseButton />
    </Modal>
  );
}

function CommitDiff(source: { taskId: string; part: { run: string; commit: string } }): JSX.Element {
  const { error, value } = useFetch<ReviewedChanges>(diffPath(source, 'changes'), 0, 0);
  return (
    <div class="changes">
      <p class="hint">
        Commit <code>{source.part.commit.slice(0, 12)}</code> of task <code>{source.taskId}</code>
      </p>
      <DialogError text={error} />
      {value && <Files changes={{ ...value, findings: [] }} task={{ ...source, takesComments: false }} />}
    </div>
  );
}
