// Suggests keys that contain the search text, because the key index only supports exact matches.
import { usePartialSearch } from '../api/partial-search'
import { useT } from '../i18n'
import { Age, AppLink, TopicName } from './inline'

export function SimilarKeys({ text }: { text: string }) {
  const t = useT()
  const { data } = usePartialSearch(text)
  if (!data) return null
  const keys = data.keys.filter((k) => k.key !== text)
  if (data.answer === 'failed' || data.answer === 'not-recorded')
    return <p className="dim">{t.similar.failed(data.reason ?? '')}</p>
  return (
    <div data-test="similar">
      {keys.length > 0 && <p>{t.similar.found(text)}</p>}
      <ul className="list">
        {keys.map((k) => (
          <li key={k.key} className="intext">
            <AppLink to="/keys/$key" params={{ key: k.key }}>
              {k.key}
            </AppLink>
            <span className={k.how === 'sent' ? 'tag' : 'tag bad'}>{t.similar.how[k.how] ?? k.how}</span>
            <TopicName name={k.topic} /> <Age ms={k.atMicros / 1000} />
            <span className="dim">{k.text}</span>
          </li>
        ))}
      </ul>
      <p className="dim">
        {t.similar.coverage}
        {data.guessed.length > 0 && ` ${t.similar.alsoSearched(data.guessed.slice(0, 4).join(', '))}`}
      </p>
    </div>
  )
}
