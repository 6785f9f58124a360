// The notice that values are masked, with the button that unmasks the current page.
import { useQueryClient } from '@tanstack/react-query'
import { Fragment, useEffect, useState, type ReactNode } from 'react'
import { unmasking } from '../api/client'
import { useMasking } from '../api/masking'
import { useT } from '../i18n'

/** Matches the pages that show keys, properties or bodies. */
const contentPages =
  /^\/(messages|keys|analysis|review|scheduled|transactions|dlq\/|topics\/|alerts\/|reconcil|flows|bod)/

/** Renders a page. Unmasking lasts until the user leaves the page, and then its responses are discarded. */
export function Masked({ pathname, children }: { pathname: string; children: ReactNode }): ReactNode {
  const w = useT().masking
  const client = useQueryClient()
  const [unmaskedPage, setUnmaskedPage] = useState<string>()
  const onTopic = /^\/topics\/([^/]+)/.exec(pathname)?.[1]
  const rules = (useMasking().data?.topics ?? []).filter(
    (m) => !onTopic || onTopic.startsWith('%') || encodeURIComponent(m.topic) === onTopic,
  )
  if (unmaskedPage !== undefined && unmaskedPage !== pathname) setUnmaskedPage(undefined)
  const unmasked = unmaskedPage === pathname
  useEffect(() => {
    if (!unmasked) return
    const discard = (): Promise<void> => client.resetQueries({ predicate: (q) => q.queryKey[0] !== 'masking' })
    void discard()
    return () => {
      unmasking.page = undefined
      void discard()
    }
  }, [unmasked, client])
  const toggle = (): void => {
    unmasking.page = unmasked ? undefined : location.pathname
    setUnmaskedPage(unmasked ? undefined : pathname)
  }
  const names = rules.slice(0, 3).map((m) => m.topic)
  return (
    <>
      {rules.length > 0 && contentPages.test(pathname) && (
        <div className={unmasked ? 'strip masked warn' : 'strip masked dim'} role="status" data-test="masked">
          {unmasked ? w.unmaskedNotice : w.notice(names.join(', '), rules.length - names.length)}
          {rules.some((m) => m.mayUnmask) && (
            <button type="button" className="act quiet" data-test="unmask" onClick={toggle}>
              {unmasked ? w.maskAgain : w.unmask}
            </button>
          )}
        </div>
      )}
      <Fragment key={String(unmasked)}>{children}</Fragment>
    </>
  )
}
