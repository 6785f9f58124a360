// What applications report about their handlers.
import { counted } from './plural'

export const handlers = {
  reported: 'Error reported by the application',
  none: 'No application has reported its error. To see exceptions here, set otlp.listen and send the consumers’ OpenTelemetry traces and logs there.',
  failed: 'The applications’ errors could not be read',
  attempt: (n: number) => `attempt ${n}`,
  onAttempts: (n: string) => `on ${counted(n, 'attempt')}`,
  eitherGroup: (groups: string) => `from one of ${groups}`,
  slowestCall: (call: string, took: string) => `slowest call ${call}, ${took}`,
  reportedBy: (user: string) => `sent by ${user}`,
  acknowledged: 'acknowledged despite the error',
  acknowledgedErrors: {
    tab: 'Acknowledged errors',
    messages: 'Messages',
    caution:
      'A handler can log an error and still do its work, for example after a duplicate key, a call that it repeated, or a failed side job. A replay would handle those messages twice. Check that the work was not done, and replay one error at a time.',
    mixed: 'The selected messages have different errors, and some of those may be harmless. Choose one.',
    none: 'No error was reported for the messages that this group acknowledged in this time range.',
    unknown: (gap: string) => `Whether errors were reported in this time range is unknown, because ${gap}.`,
    noReports: 'No application has reported its errors over OTLP.',
    examined: (n: string) => `The list covers only the newest ${counted(n, 'message')}, so there may be more errors.`,
    omitted: (n: string) => `Not listed: ${counted(n, 'rarer error')}.`,
    unreadable: 'The errors of these messages could not be read.',
  },
  noError: 'The application reported no error for it.',
  masked: '(the text is masked)',
  sources: {
    thrown: 'from the handler’s span',
    logged: 'logged exception',
    status: 'status of the handler’s span',
    call: 'failed call',
    text: 'logged error',
  } as Record<string, string>,
  withoutSpan: 'log record only',
  sameError: 'Messages with this error',
  stack: 'Stack trace',
  libraryFrames: (n: string) => counted(n, 'library frame'),
  others: (n: string) => `${n} more with this error`,
  error: 'Error, or reason',
  noReport: 'no error reported',
}
