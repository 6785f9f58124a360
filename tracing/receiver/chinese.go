package receiver

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Chinese has no spaces or capital letters that would set a name apart, so this file finds names by their position in a clause. In
// 商品华为手机库存不足, the name is between a noun that introduces one (商品) and the complaint (不足), and is followed by a
// common term (库存). Text in any other position is kept, because it may distinguish two errors. So is the text before a failure
// such as 失败, which is more likely an operation than a name, as in 商家分账失败.

const (
	goodsNouns = `商品|产品|货品|赠品|菜品|药品|图书|课程|套餐|物料`
	// namedNouns are the things that have names.
	namedNouns = goodsNouns + `|用户|会员|客户|顾客|买家|卖家|员工|司机|骑手|乘客|[收发寄][件货款]人|联系人|店铺|门店|商家|商户|供应商|品牌|` +
		`仓库|优惠券|活动|城市|地区|省份|地址|快递公司|物流公司|承运商|酒店|影片|部门|租户`
	// objectNouns introduce a value only after the complaint, as in 不支持的支付方式微信.
	objectNouns = `方式|类型|渠道|币种|分类|[送货][到至往]|发往`
	// terms are the common words around a name, which describe the problem with the named thing.
	terms = `库存|余额|积分|额度|价格|售价|金额|数量|重量|状态|信息|数据|记录|配置|规格|属性|名称|编[号码]|账[户号]|密码|权限|等级|资格|` +
		`手机号码?|邮箱|昵称|头像|身份证?|实名|银行卡|钱包|购物车|订单|运费|模板|图片|详情|分类|类型|规则|名额|次数|时间|有效期|门槛|` +
		`容量|营业|资质|保证金|佣金|成长值|令牌|签名|证书|角色|标签|格式|参数|范围|可用|可售|剩余|实际|当前|默认|秒杀|收货|发货|配送|` +
		`购买|下单|支付|付款|退款|扣款|扣减|扣除|增加|锁定|冻结|解锁|释放|回滚|预占|抵扣|查询|获取|创建|新增|保存|更新|修改|删除|同步|` +
		`校验|验证|认证|审核|登录|注册|绑定|领取|发放|使用|核销|结算|计算|解析|通知|发送|调用|处理|出库|入库|上架|取消|对应|所在|[中下]的|的|在`
	// complaints start the part of a clause that describes the problem. Most have two characters, because 不 and 无 also occur in names.
	complaints = `不(?:足|够|存在|在|可|能|支持|正确|匹配|合法|一致|允许|满足|符|属于|适用|是|对|得|通过|完整)|[找查]不到|已|尚未|未[^来]|没有|` +
		`暂[不无未时停]|无(?:法|效|权|货|库存|可用)|失败|出错|错误|异常|有误|非法|超[时过出限卖]|缺[货少失]|售[罄完]|卖完|停[售用业]|下架|过期|失效|为空|` +
		`被(?:冻结|禁用|锁定|删除|占用|拒绝)|正在|[低高大小少]于|[仅只]剩|限购|必须|重复|冲突`
	// states are the complaints about the stock, existence or status of a thing.
	states = `不(?:足|够|存在|在|可[用售]|支持|属于|适用)|[找查]不到|没有|无(?:货|库存|可用|效|权|法配送)|缺货|售[罄完]|卖完|停[售用业]|暂停|下架|` +
		`过期|失效|[仅只]剩|限购|超卖|超[过出](?:限购|配送)|未(?:找到|查询?到|上架|营业|激活|注册|实名|登录|开[通始业]|启用)|` +
		`[已被](?:冻结|禁用|锁定|删除|占用|封|注销|关[闭店]|打烊|歇业|休息|离职|满|爆仓|存在|结束|使用|领|抢|拉黑)`
	// changes are the operations on an amount.
	changes = `扣减|扣除|扣款|增加|锁定|冻结|释放|回滚|预占|抵扣|查询|更新|同步`
	// commonWords are business and technical words that occur where a name can. Unlike terms, they can also be a part of a name.
	commonWords = `缓存|索引|数据库|文件|日志|任务|消息|队列|接口|服务|会话|快照|短信|邮件|推送|红包|礼品卡|储值卡?|话费|现金|金币|卡券|发票|合同|账单|` +
		`流水|销量|评[价论分]|档案|资料|画像|权益|关系|性别|年龄|生日|分账|对账|转账|充值|提现|兑换|赠送|签到|退货|换货|售后|调拨|盘点|导[入出]|` +
		`上传|下载|授权|签约|预售|团购|拼团|促销|优惠|虚拟|实物|安全|在途|共享|批次|本地|远程|线[上下]|信用|授信|保险|押金|资金|收款|渠道|平台`
)

var (
	namedNoun     = regexp.MustCompile(namedNouns)
	nounOfObject  = regexp.MustCompile(namedNouns + `|` + objectNouns)
	endsWithGoods = regexp.MustCompile(`(?:` + goodsNouns + `)$`)
	complaint     = regexp.MustCompile(complaints)
	leadingTerms  = regexp.MustCompile(`^(?:` + terms + `)+`)
	trailingTerms = regexp.MustCompile(`(?:` + terms + `)+$`)
	stateAtStart  = regexp.MustCompile(`^(?:已经?|尚|暂时?)?(?:` + states + `)`)
	state         = regexp.MustCompile(states)
	onlyCommon    = regexp.MustCompile(`^(?:` + commonWords + `|` + terms + `)+$`)
	// failedOperation matches a complaint such as 失败, even after a verb that could also be a state, as in 下架失败.
	failedOperation = regexp.MustCompile(`^(?:已|下架|停[售用]|暂停|过期|限购)?(?:处理|校验)?(?:失败|出错|超时|异常|错误)`)
	// property matches the terms whose value is a state, whatever the complaint about it is.
	property = regexp.MustCompile(`(?:库存|余额|积分|额度|状态|价格|售价|账[户号])$`)
	// knownChange matches the terms that name both an amount and an operation on it, so the text before them is not the operation.
	knownChange = regexp.MustCompile(`(?:库存|余额|积分).*(?:` + changes + `)|(?:` + changes + `).*(?:库存|余额|积分)`)
	personName  = regexp.MustCompile(`^[王李张刘陈杨黄赵吴周徐孙马朱胡郭何林罗郑梁谢宋唐许韩冯邓曹彭曾肖田董袁潘蒋蔡杜叶苏魏吕丁沈姚卢钱欧]\p{Han}{1,2}$`)
	// afterBareName matches the words that follow a name even if no noun has introduced it, as in 华为手机库存不足.
	afterBareName = regexp.MustCompile(`的?(?:库存|余额|积分)(?:不足|不够)|的(?:库存|余额|积分|账[户号])|已?(?:下架|售[罄完]|缺货|停售)|` +
		`暂?(?:不在|超出|不支持|无法)配送`)
)

// withoutChineseNames removes the names of products, people and places from a Chinese clause of the given line.
func withoutChineseNames(clause, line string) string {
	var kept strings.Builder
	first := namedNoun.FindStringIndex(clause)
	if at := afterBareName.FindStringIndex(clause); at != nil && (first == nil || first[0] >= at[0]) && !complaint.MatchString(clause[:at[0]]) {
		kept.WriteString(withoutName("", clause[:at[0]], clause[at[0]:]))
		clause = clause[at[0]:]
	}
	for {
		nouns := namedNoun
		if complaint.MatchString(kept.String() + clause[:indexOrEnd(nounOfObject, clause)]) {
			nouns = nounOfObject
		}
		at := nouns.FindStringIndex(clause)
		if at == nil {
			return kept.String() + clause
		}
		noun, rest := clause[at[0]:at[1]], clause[at[1]:]
		kept.WriteString(clause[:at[1]])
		end := min(indexOrEnd(complaint, rest), indexOrEnd(namedNoun, rest))
		before, name, after := splitTerms(rest[:end])
		switch {
		case complaint.MatchString(rest):
			kept.WriteString(withoutName(kept.String(), rest[:end], rest[end:]))
		case state.MatchString(kept.String()) && canBeName(name, 2): // as in 找不到店铺优衣库
			kept.WriteString(before + after)
		case endsWithGoods.MatchString(noun) && !complaint.MatchString(kept.String()) && state.MatchString(line) && canBeName(name, 3):
			kept.WriteString(before + after) // the complaint is in another clause; two characters are more likely an unknown one
		default:
			kept.WriteString(rest[:end])
		}
		clause = rest[end:]
	}
}

// withoutName removes the name from a text that precedes a complaint, and keeps the common terms at both ends. head and tail are the
// parts of the clause before and after the text.
func withoutName(head, text, tail string) string {
	before, name, after := splitTerms(text)
	// In 用户张三的红包, only the owner is a name. A product's name can contain 的.
	if owner, owned, ok := strings.Cut(name, "的"); ok && canBeName(owner, 2) && (!endsWithGoods.MatchString(head) || onlyCommon.MatchString(owned)) {
		name, after = owner, "的"+owned+after
	}
	at := indexOrEnd(complaint, tail)
	isOwned := before == "的" // as in 用户的车辆
	if isOwned || !canBeName(name, 2) || !followsName(head+before, name, after+tail[:at], tail[at:]) {
		return text
	}
	return before + after
}

// followsName reports whether a complaint shows that an unknown word is a name. head precedes the word, and middle is between the
// word and the complaint.
func followsName(head, word, middle, complaint string) bool {
	if !failedOperation.MatchString(complaint) {
		return stateAtStart.MatchString(complaint) || property.MatchString(middle)
	}
	isAbnormal := strings.HasPrefix(complaint, "异常") || strings.HasPrefix(complaint, "错误")
	if isAbnormal && property.MatchString(middle) { // as in 店铺优衣库状态异常
		return true
	}
	isOwner := strings.HasPrefix(middle, "的") || strings.Contains(middle, "库存") || personName.MatchString(word)
	return isOwner && knownChange.MatchString(head+middle)
}

// splitTerms separates the common terms at both ends of a text from what is between them.
func splitTerms(text string) (before, middle, after string) {
	before = leadingTerms.FindString(text)
	after = trailingTerms.FindString(text[len(before):])
	return before, text[len(before) : len(text)-len(after)], after
}

// canBeName reports whether a text has at least minRunes characters, and is not made of common words.
func canBeName(text string, minRunes int) bool {
	return utf8.RuneCountInString(text) >= minRunes && !onlyCommon.MatchString(text)
}

// indexOrEnd returns the start of the first match, or the length of the text if there is none.
func indexOrEnd(re *regexp.Regexp, text string) int {
	if at := re.FindStringIndex(text); at != nil {
		return at[0]
	}
	return len(text)
}
