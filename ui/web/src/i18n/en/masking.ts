import { counted } from './plural'

export const masking = {
  notice: (topics: string, more: number) =>
    `Some values in ${topics}${more ? ` and ${counted(more, 'other topic')}` : ''} are masked.`,
  unmaskedNotice: 'This page is unmasked. Each request is recorded in the audit log.',
  unmask: 'Unmask',
  maskAgain: 'Mask again',
  hiddenBody: 'A masking rule hides this body.',
  open: 'Masking…',
  title: (topic: string) => `Masking for ${topic}`,
  intro:
    'The console and the API hide these values. Consumers still receive them. With any field, a body that cannot be parsed is hidden entirely.',
  labels: {
    fields: 'Body fields',
    properties: 'Properties',
    keys: 'Hide the message keys',
    body: 'Hide the whole body',
    unmaskUsers: 'Users who may unmask',
    unmaskTeams: 'Teams that may unmask',
  },
  hints: {
    fields: 'such as card.number, email',
    properties: 'names, or * for all',
    unmaskUsers: 'in addition to super users',
    unmaskTeams: 'separated by commas',
  },
  preview: 'Try on recent messages',
  tried: (n: string, hidden: string) => `Tried on ${counted(n, 'message')}. Bodies hidden entirely: ${hidden}.`,
  unmatched: (names: string) => `None of them has ${names}. Check the spelling.`,
  save: 'Save',
  remove: 'Delete rule',
  removeText: 'Without the rule, every user who may read this topic sees all its values.',
}
