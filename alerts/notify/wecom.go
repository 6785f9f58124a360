package notify

import "time"

// weCom is a group robot of WeCom. Its Markdown messages may be twice as long as text messages, but it documents no way
// to escape Markdown.
var weCom = chatService{
	name: "WeCom", rates: []rate{{20, time.Minute}}, maxText: 2048,
	body: textBody, result: errcodeResult,
	hints: map[int]string{93000: "check the key in the URL, and that the robot is still in the group"},
}
