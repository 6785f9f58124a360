package receiver

import (
	"strings"
	"testing"
)

// Each line has the messages of one error. All are thrown from the same place, and no two lines may have the same wording.
const messagesByError = `out of stock: SKU-1 | out of stock: CUP-RED | out of stock: teapot
out of credit
the account is frozen
the account is closed
no rate for CHF | no rate for EUR
CHF is not supported | JPY is not supported
Customer Mary Ann Lee is over the limit: 12.50 CNY requested | Customer 李娜 is over the limit: 7 USD requested | Customer José García is over the limit: 1e3 EUR requested
No depot delivers to Omar in Bad Homburg. | No depot delivers to 王建国 in 拉萨.
can't find 'alice' | can't find 'bob the builder'
user ann@example.com is locked | user 5bcacd37-da2e-4e41 is locked | user [ann] is locked
cannot save {"name":"ann","vip":true} | cannot save {"city":"rome","lines":[{"n":1}]}
bad order, channel=web, paid=true | bad order, channel=store, paid=false
payment failed: timeout
payment failed: insufficient funds | payment failed: Insufficient funds
payment failed: CARD_EXPIRED
payment failed: NO_FUNDS
payment failed: DECLINED
payment failed: 余额不足
payment failed: 卡已过期
refund 17 failed (timeout) | refund 18 failed (timeout)
refund 17 failed (unknown account)
refund failed [CARD_EXPIRED]
refund failed [NO_FUNDS]
cannot charge order 17 (card expired) | cannot charge order 18 (card expired)
cannot charge order 17 (insufficient funds)
cannot charge Ann (Bad Homburg) | cannot charge Omar (id 17)
退款失败（余额不足）
退款失败（账户已冻结）
400 Bad Request: "{"error":"invalid_grant","id":"a"}" | 400 Bad Request: "{"error":"invalid_grant","id":"b"}"
400 Bad Request: "{"error":"invalid_scope","id":"a"}"
partner said {"errMsg":"order 17 is closed"} | partner said {"errMsg":"order 18 is closed"}
partner said {"errMsg":"order 17 is unknown"}
payment refused, errorCode=1001, order 17 | payment refused, errorCode=1001, order 18
payment refused, errorCode=1002, order 17
payment refused: {"code":"E1","id":"a"} | payment refused: {"code":"E1","id":"b"}
payment refused: {"code":"E2","id":"a"}
[OUT_OF_STOCK] order 17 | [OUT_OF_STOCK] order 18
[ACCOUNT_FROZEN] order 17
Server returned HTTP response code: 404 for URL: http://a/1 | Server returned HTTP response code: 404 for URL: http://a/b
Server returned HTTP response code: 503 for URL: http://a/1
450 is too much | 12 is too much | 500 is too much
connect ECONNREFUSED 10.0.0.1:5432 | connect ECONNREFUSED 10.0.0.2:80
connect ETIMEDOUT 10.0.0.1:5432
Client error '404 Not Found' for url 'https://a/1' | Client error '404 Not Found' for url 'https://a/b'
Client error '429 Too Many Requests' for url 'https://a/1'
404, message='Not Found', url='https://a/1'
503, message='Service Unavailable', url='https://a/1'
An error occurred (AccessDenied) when calling the GetObject operation
An error occurred (SlowDown) when calling the GetObject operation
ORA-00001: failed
ORA-00060: failed
(1213, 'x')
(1054, 'x')
Bad Gateway
Gateway Timeout
Column 'phone' cannot be null
Column 'email' cannot be null
Duplicate entry 'ann' for key 'uk_name' | Duplicate entry 'bob' for key 'uk_name'
Duplicate entry 'ann' for key 'uk_mail'
Cannot invoke "A.b()" because "order" is null
Cannot invoke "A.b()" because the return value of "Order.address()" is null
会员张伟的账户已被冻结，无法下单 | 会员欧阳明月的账户已被冻结，无法下单 | 会员Tom Baker的账户已被冻结，无法下单 | 会员 阿里木 的账户已被冻结，无法下单
用户不存在 | 用户王建国不存在 | 用户[10086]不存在 | 用户 ann 不存在
用户地址不存在
用户余额不足 | 用户李娜余额不足
用户积分不足
库存不足：苹果手机 | 库存不足：SKU-1 | 库存不足：茶
商品【苹果】已下架 | 商品【香蕉】已下架
订单 17 不存在
订单 17 已取消
业务异常：库存不足
业务异常：优惠券过期
支付失败: card expired
支付失败: card blocked
order id 不存在
order id 已过期
商品华为手机库存不足，订单号：17 | 商品三只松鼠坚果库存不足，订单号：18 | 商品不锈钢锅库存不足，订单号：1 | 商品iPhone 15 手机壳库存不足，订单号：2 | 商品无线耳机库存不足，订单号：3
商品华为手机已停售 | 商品美的空调已停售 | 商品羽绒被已停售
商品华为手机价格已变动 | 商品茅台价格已变动
商品华为手机扣减库存失败 | 商品农夫山泉扣减库存失败
商品华为手机锁定库存失败
扣减商品海尔冰箱的库存失败 | 扣减商品李宁跑鞋的库存失败
华为手机的库存不够 | 蒙牛纯牛奶的库存不够
可用库存不足
锁定库存不足
小米电视已售罄 | 苹果已售罄
找不到商品华为手机 | 找不到商品格力空调
找不到店铺老王杂货 | 找不到店铺优衣库
优惠券新人专享券已过期 | 优惠券满100减20已过期 | 优惠券双十一红包已过期
优惠券新人专享券已使用
收货地址北京市朝阳区不在配送范围内 | 收货地址西藏拉萨不在配送范围内
暂不支持配送到乌鲁木齐 | 暂不支持配送到拉萨
不支持的支付方式花呗 | 不支持的支付方式云闪付
用户阿里木购买的商品华为手机超过限购数量 | 用户张三购买的商品小米电视超过限购数量
仓库上海一号仓没有商品华为手机 | 仓库广州南沙仓没有商品海尔冰箱
用户张三的车辆不存在 | 用户欧阳明月的车辆不存在
用户张三余额扣减失败 | 用户王建国余额扣减失败
店铺优衣库状态异常 | 店铺老王杂货状态异常
店铺优衣库已打烊 | 店铺老王杂货已打烊
门店望京店未营业 | 门店西湖文三路店未营业
商家海底捞已被冻结 | 商家全聚德已被冻结
仓库上海一号仓库存不足 | 仓库广州南沙仓库存不足
商品好吃的饼干已售完 | 商品小米电视已售完
商品华为手机库存不足导致下单失败 | 商品海尔冰箱库存不足导致下单失败
商品华为手机库存为空 | 商品海尔冰箱库存为空
库存不足，商品华为手机 | 库存不足，商品海尔冰箱
用户短信发送失败
用户红包发送失败
商品缓存更新失败
商品销量更新失败
商家分账失败
商家推送失败
商家入驻失败
商家清退失败
商家入驻超时
商家清退超时
商家入驻异常
商家清退异常
商家入驻未完成
商家清退未完成
用户学历不能为空
用户职业不能为空
用户返还积分失败
用户清零积分失败
用户打赏扣减余额失败
用户续费扣减余额失败
商品预售库存扣减失败
商品虚拟库存扣减失败
用户红包不存在
用户发票不存在
红包余额不足
话费余额不足
批量下架失败
定时下架失败
无法生成用户海报
无法生成用户周报
商品海报生成出错
商品水印生成出错
商品热点击穿
商品主图违规
商家分账状态异常
商家推送状态异常
用户张三的勋章不存在
用户主动放弃
用户拒收
商品违规
商品涨价
验证码不正确
口令不正确`

func TestWording(t *testing.T) {
	owners := map[string]string{}
	for line := range strings.SplitSeq(messagesByError, "\n") {
		messages := strings.Split(line, " | ")
		first := wording(messages[0], true)
		if other, taken := owners[first]; taken {
			t.Errorf("%q and %q are both %q", other, messages[0], first)
		}
		owners[first] = messages[0]
		for _, m := range messages[1:] {
			if got := wording(m, true); got != first {
				t.Errorf("%q is %q, but %q is %q", messages[0], first, m, got)
			}
		}
	}
}
